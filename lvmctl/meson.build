datadir = get_option('prefix') / get_option('datadir')
lvmctl_args = [
  '-DLVMD_DATADIR="' + datadir + '"',
  '-DLVMD_GID=' + get_option('lvmd_gid').to_string(),
]
lvmctl_deps = [cli_dep, client_dep, fs_types_dep, json_dep, libmount_dep, restic_dep, yaml_dep]
lvmctl = static_library(
  'lvmctl',
  'backups/backups.cpp',
  'backups/catalog.cpp',
  'backups/repository.cpp',
  'cluster/export.cpp',
  'cluster/retire_node.cpp',
  'cluster/retirement.cpp',
  'cluster/scheduling.cpp',
  'doctor/bundle.cpp',
  'doctor/doctor.cpp',
  'doctor/objects.cpp',
  'doctor/status.cpp',
  'host/daemon.cpp',
  'host/host_config.cpp',
  'volumes/features.cpp',
  'volumes/listing.cpp',
  'volumes/move.cpp',
  'volumes/move_plan.cpp',
  'volumes/removed.cpp',
  'volumes/trim.cpp',
  'volumes/usage.cpp',
  'volumes/volumes.cpp',
  cpp_args: lvmctl_args,
  dependencies: lvmctl_deps,
  kwargs: module_options,
)
lvmctl_dep = declare_dependency(link_with: lvmctl, dependencies: lvmctl_deps)
executable(
  'lvmctl',
  'cli/command_line.cpp',
  'cli/completion.cpp',
  'main.cpp',
  cpp_args: lvmctl_args,
  dependencies: lvmctl_dep,
  kwargs: module_options + {'install': true},
)
install_data(
  'completion/lvmctl.bash',
  'completion/lvmctl.fish',
  'completion/lvmctl.zsh',
  rename: [
    'bash-completion/completions/lvmctl',
    'fish/vendor_completions.d/lvmctl.fish',
    'zsh/site-functions/_lvmctl',
  ],
  install_dir: datadir,
)
install_data('mount.lvmd', install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')

datadir = get_option('prefix') / get_option('datadir')
lvmctl_args = [
  '-DLVMD_DATADIR="' + datadir + '"',
  '-DLVMD_GID=' + get_option('lvmd_gid').to_string(),
  '-DLVMD_LIBEXECDIR="' + libexecdir + '"',
  '-DLVMD_SBINDIR="' + get_option('prefix') / get_option('sbindir') + '"',
]
# stable_sort of libstdc++ 12 calls a deprecated function, which clang reports as our use of it.
if meson.get_compiler('cpp').get_id() == 'clang'
  lvmctl_args += '-Wno-deprecated-declarations'
endif
lvmctl_deps = [client_dep, fs_types_dep, json_dep, libmount_dep, restic_dep, yaml_dep]
lvmctl = static_library(
  'lvmctl',
  'backups.cpp',
  'bundle.cpp',
  'catalog.cpp',
  'daemon.cpp',
  'disk_extents.cpp',
  'disk_failure.cpp',
  'disk_removal.cpp',
  'disks.cpp',
  'doctor.cpp',
  'export.cpp',
  'features.cpp',
  'host.cpp',
  'listing.cpp',
  'lvm.cpp',
  'mirrors.cpp',
  'move.cpp',
  'move_plan.cpp',
  'new_disk.cpp',
  'output.cpp',
  'placement.cpp',
  'plan.cpp',
  'repair.cpp',
  'repository.cpp',
  'retire_node.cpp',
  'retirement.cpp',
  'scheduling.cpp',
  'setup.cpp',
  'setup_storage.cpp',
  'status.cpp',
  'terminal.cpp',
  'usage.cpp',
  'volumes.cpp',
  cpp_args: lvmctl_args,
  dependencies: lvmctl_deps,
  kwargs: module_options,
)
lvmctl_dep = declare_dependency(link_with: lvmctl, dependencies: lvmctl_deps)
executable(
  'lvmctl',
  'command_line.cpp',
  'command_line_moves.cpp',
  'completion.cpp',
  'main.cpp',
  cpp_args: lvmctl_args,
  dependencies: [lvmctl_dep, cli_dep],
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

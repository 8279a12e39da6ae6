lvm_command_deps = [lvm_overrides_dep, model_dep, lvm2cmd_dep, libdevmapper_dep]
lvm_command = static_library(
  'lvm_command',
  'lvm_command.cpp',
  'lvm_runner.cpp',
  'lvm_session.cpp',
  'run_with_retry.cpp',
  'vg_lock.cpp',
  dependencies: lvm_command_deps,
  kwargs: module_options,
)
lvm_command_dep = declare_dependency(link_with: lvm_command, dependencies: lvm_command_deps)

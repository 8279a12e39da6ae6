supervisor_args = ['-DLVMD_LIBEXECDIR="' + libexecdir + '"']
supervisor_deps = [config_dep, http_dep, ipc_dep, systemd_dep, seccomp_dep, cli11_dep]
supervisor = static_library(
  'supervisor',
  'child.cpp',
  'erase_free_space.cpp',
  'listening_sockets.cpp',
  'metrics_listener.cpp',
  'options.cpp',
  'process_supervisor.cpp',
  'sandbox.cpp',
  'socket_unit.cpp',
  'supervisor.cpp',
  'systemd_notify.cpp',
  cpp_args: supervisor_args,
  dependencies: supervisor_deps,
  kwargs: module_options,
)
supervisor_dep = declare_dependency(link_with: supervisor, dependencies: supervisor_deps)

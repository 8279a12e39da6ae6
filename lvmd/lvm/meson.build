lvm = static_library(
  'lvm',
  'aio_context.cpp',
  'dbus_daemon.cpp',
  'device_search.cpp',
  'lvm_command.cpp',
  'lvm_program.cpp',
  'lvm_runner.cpp',
  'lvm_session.cpp',
  'run_with_retry.cpp',
  'udev_scan.cpp',
  'udev_wait.cpp',
  'vg_lock.cpp',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [model_dep, lvm2cmd_dep, libdevmapper_dep],
)
lvm_dep = declare_dependency(link_with: lvm, dependencies: [model_dep, lvm2cmd_dep])

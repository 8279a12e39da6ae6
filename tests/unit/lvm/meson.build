unit_sources += files(
  'test_aio_context.cpp',
  'test_dbus_daemon.cpp',
  'test_device_search.cpp',
  'test_lvm_command.cpp',
  'test_lvm_program.cpp',
  'test_run_with_retry.cpp',
  'test_vg_lock.cpp',
)
unit_deps += [lvm_dep]

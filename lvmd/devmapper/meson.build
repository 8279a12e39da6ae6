devmapper = static_library(
  'devmapper',
  'block_event.cpp',
  'device_mapper.cpp',
  'device_name.cpp',
  'dm_control.cpp',
  'dm_task.cpp',
  'group_devices.cpp',
  'pv_watch.cpp',
  'resume.cpp',
  'target_status.cpp',
  'uevent_listener.cpp',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [base_dep, model_dep, libdevmapper_dep],
)
devmapper_dep = declare_dependency(
  link_with: devmapper,
  dependencies: [base_dep, model_dep, libdevmapper_dep],
)

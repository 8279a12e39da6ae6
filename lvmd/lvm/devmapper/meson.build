devmapper_deps = [model_dep, libdevmapper_dep]
devmapper = static_library(
  'devmapper',
  'crypt_mapping.cpp',
  'device_mapper.cpp',
  'device_name.cpp',
  'dm_control.cpp',
  'group_devices.cpp',
  'pv_watch.cpp',
  'target_status.cpp',
  'uevent_listener.cpp',
  'write_errors.cpp',
  dependencies: devmapper_deps,
  kwargs: module_options,
)
devmapper_dep = declare_dependency(link_with: devmapper, dependencies: devmapper_deps)

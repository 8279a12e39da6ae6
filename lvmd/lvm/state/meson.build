state_deps = [devmapper_dep, metadata_dep, report_dep]
state = static_library(
  'state',
  'active_volumes.cpp',
  'arrays.cpp',
  'device_probe.cpp',
  'device_stack.cpp',
  'disk_identity.cpp',
  'group_identity.cpp',
  'hidden_devices.cpp',
  'pool_monitoring.cpp',
  'vg_discovery.cpp',
  'vg_reader.cpp',
  dependencies: state_deps,
  kwargs: module_options,
)
state_dep = declare_dependency(link_with: state, dependencies: state_deps)

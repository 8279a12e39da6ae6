state_deps = [metadata_dep, report_dep, devmapper_dep]
state = static_library(
  'state',
  'active_volumes.cpp',
  'assemble.cpp',
  'device_probe.cpp',
  'device_stack.cpp',
  'group_identity.cpp',
  'hidden_devices.cpp',
  'lv_attr.cpp',
  'pool_monitoring.cpp',
  'vg_discovery.cpp',
  'vg_reader.cpp',
  dependencies: state_deps,
  kwargs: module_options,
)
state_dep = declare_dependency(link_with: state, dependencies: state_deps)

csi_node_deps = [cgroup_dep, mount_service_dep, csi_proto_dep, pluginregistration_proto_dep]
csi_node = static_library(
  'csi_node',
  'module.cpp',
  'node_checks.cpp',
  'node_name.cpp',
  'node_service.cpp',
  'volume_health.cpp',
  dependencies: csi_node_deps,
  kwargs: module_options,
)
csi_node_dep = declare_dependency(link_with: csi_node, dependencies: csi_node_deps)

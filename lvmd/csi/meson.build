csi_deps = [
  mount_service_dep,
  server_dep,
  csi_proto_dep,
  pluginregistration_proto_dep,
]
csi = static_library(
  'csi',
  'identity_service.cpp',
  'module.cpp',
  'node_checks.cpp',
  'node_name.cpp',
  'node_service.cpp',
  'registration_service.cpp',
  'storage_health.cpp',
  'volume_health.cpp',
  'volume_stats.cpp',
  dependencies: csi_deps,
  kwargs: module_options,
)
csi_dep = declare_dependency(link_with: csi, dependencies: csi_deps)

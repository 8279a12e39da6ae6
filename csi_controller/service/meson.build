controller_service_deps = [api_dep, fs_types_dep, csi_proto_dep, threads_dep]
controller_service = static_library(
  'controller_service',
  'call_runner.cpp',
  'capabilities.cpp',
  'changes.cpp',
  'controller_service.cpp',
  'creation.cpp',
  'desired_object.cpp',
  'driver.cpp',
  'full_copy.cpp',
  'identity_service.cpp',
  'node_cache.cpp',
  'object_feed.cpp',
  'object_summary.cpp',
  'parameters.cpp',
  'persistent_volumes.cpp',
  'placement.cpp',
  'requests.cpp',
  'responses.cpp',
  'waiter.cpp',
  dependencies: controller_service_deps,
  kwargs: module_options,
)
controller_service_dep = declare_dependency(
  link_with: controller_service,
  dependencies: controller_service_deps,
)

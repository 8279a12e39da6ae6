volume_service_deps = [cgroup_dep, server_dep, lvmd_proto_dep, lvmd_v1_services_dep]
volume_service = static_library(
  'volume_service',
  'backend.cpp',
  'change_call.cpp',
  'conditions.cpp',
  'health_tracker.cpp',
  'lv_service.cpp',
  'module.cpp',
  'move_service.cpp',
  'observer_client.cpp',
  'owner_service.cpp',
  'read_model.cpp',
  'request_checks.cpp',
  'responses.cpp',
  'state_metrics.cpp',
  'status_service.cpp',
  'vg_service.cpp',
  'volume_device.cpp',
  'volume_service.cpp',
  'worker_client.cpp',
  dependencies: volume_service_deps,
  kwargs: module_options,
)
volume_service_dep = declare_dependency(
  link_with: volume_service,
  dependencies: volume_service_deps,
)

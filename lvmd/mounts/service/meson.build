mount_service_deps = [
  mount_table_dep,
  volume_service_dep,
]
mount_service = static_library(
  'mount-service',
  'call_failures.cpp',
  'content_record.cpp',
  'module.cpp',
  'mount_checks.cpp',
  'mount_service.cpp',
  'mounter_client.cpp',
  'use_watch.cpp',
  'volumes_in_use.cpp',
  dependencies: mount_service_deps,
  kwargs: module_options,
)
mount_service_dep = declare_dependency(link_with: mount_service, dependencies: mount_service_deps)

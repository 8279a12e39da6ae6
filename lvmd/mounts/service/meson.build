mount_service_deps = [mount_table_dep, volume_service_dep]
mount_service = static_library(
  'mount_service',
  'call_failures.cpp',
  'content_record.cpp',
  'module.cpp',
  'mount_checks.cpp',
  'mounter_client.cpp',
  'use_watch.cpp',
  dependencies: mount_service_deps,
  kwargs: module_options,
)
mount_service_dep = declare_dependency(link_with: mount_service, dependencies: mount_service_deps)

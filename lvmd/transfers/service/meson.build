transfer_service_deps = [transfer_records_dep, volume_service_dep]
transfer_service = static_library(
  'transfer_service',
  'module.cpp',
  'restore_tags.cpp',
  'temporary_snapshots.cpp',
  'transfer_checks.cpp',
  'transfer_control.cpp',
  'transfer_index.cpp',
  dependencies: transfer_service_deps,
  kwargs: module_options,
)
transfer_service_dep = declare_dependency(
  link_with: transfer_service,
  dependencies: transfer_service_deps,
)

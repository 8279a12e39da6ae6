api_deps = [base_dep]
api = static_library(
  'api',
  'backoff.cpp',
  'backup_location.cpp',
  'condition.cpp',
  'csi_lifecycle.cpp',
  'logical_volume.cpp',
  'names.cpp',
  'persistent_volume_record.cpp',
  'quantity.cpp',
  'retention.cpp',
  'snapshot_class.cpp',
  'text_limit.cpp',
  'transfer.cpp',
  dependencies: api_deps,
  kwargs: module_options,
)
api_dep = declare_dependency(link_with: api, dependencies: api_deps)

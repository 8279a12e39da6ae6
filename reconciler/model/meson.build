reconciler_model = static_library(
  'reconciler_model',
  'backoff.cpp',
  'backup_location.cpp',
  'condition.cpp',
  'logical_volume.cpp',
  'quantity.cpp',
  'snapshot_class.cpp',
  'text_limit.cpp',
  'transfer.cpp',
  'uuid.cpp',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [base_dep],
)
reconciler_model_dep = declare_dependency(
  link_with: reconciler_model,
  dependencies: [base_dep],
)

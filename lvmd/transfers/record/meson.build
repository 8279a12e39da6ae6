transfer_records_deps = [model_dep, paths_dep, crypto_dep, internal_proto_dep]
transfer_records = static_library(
  'transfer_records',
  'job.cpp',
  'location.cpp',
  'record.cpp',
  'record_files.cpp',
  'record_name.cpp',
  'sha256.cpp',
  dependencies: transfer_records_deps,
  kwargs: module_options,
)
transfer_records_dep = declare_dependency(
  link_with: transfer_records,
  dependencies: transfer_records_deps,
)

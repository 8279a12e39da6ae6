directory_store_deps = [api_dep, yaml_dep, threads_dep]
directory_store = static_library(
  'directory_store',
  'catalog.cpp',
  'directory_monitor.cpp',
  'directory_store.cpp',
  'files.cpp',
  'manifest.cpp',
  'manifest_directory.cpp',
  'record.cpp',
  'snapshot_catalog.cpp',
  'state_directory.cpp',
  'status_file.cpp',
  'yaml_text.cpp',
  dependencies: directory_store_deps,
  kwargs: module_options,
)
directory_store_dep = declare_dependency(
  link_with: directory_store,
  dependencies: directory_store_deps,
)

allocation_deps = [metadata_dep]
allocation = static_library(
  'allocation',
  'allocation_map.cpp',
  dependencies: allocation_deps,
  kwargs: module_options,
)
allocation_dep = declare_dependency(link_with: allocation, dependencies: allocation_deps)

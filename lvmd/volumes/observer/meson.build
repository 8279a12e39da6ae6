observer_deps = [ipc_dep, state_dep, threads_dep]
observer = static_library(
  'observer',
  'disk_sizes.cpp',
  'group_search.cpp',
  'observation.cpp',
  'observer_loop.cpp',
  'reserved_chunks.cpp',
  dependencies: observer_deps,
  kwargs: module_options,
)
observer_dep = declare_dependency(link_with: observer, dependencies: observer_deps)

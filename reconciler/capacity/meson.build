reconciler_capacity_deps = [client_dep, threads_dep]
reconciler_capacity = static_library(
  'reconciler_capacity',
  'capacity_reporter.cpp',
  dependencies: reconciler_capacity_deps,
  kwargs: module_options,
)
reconciler_capacity_dep = declare_dependency(
  link_with: reconciler_capacity,
  dependencies: reconciler_capacity_deps,
)

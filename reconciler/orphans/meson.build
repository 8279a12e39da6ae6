reconciler_orphans_deps = [client_dep, threads_dep]
reconciler_orphans = static_library(
  'reconciler_orphans',
  'orphan_detector.cpp',
  dependencies: reconciler_orphans_deps,
  kwargs: module_options,
)
reconciler_orphans_dep = declare_dependency(
  link_with: reconciler_orphans,
  dependencies: reconciler_orphans_deps,
)

reconciler_csi_status_deps = [client_dep, threads_dep]
reconciler_csi_status = static_library(
  'reconciler_csi_status',
  'csi_change.cpp',
  'use_watcher.cpp',
  dependencies: reconciler_csi_status_deps,
  kwargs: module_options,
)
reconciler_csi_status_dep = declare_dependency(
  link_with: reconciler_csi_status,
  dependencies: reconciler_csi_status_deps,
)

reconciler_app_deps = [
  directory_store_dep,
  http_dep,
  kube_store_dep,
  reconciler_capacity_dep,
  reconciler_csi_status_dep,
  reconciler_moves_dep,
  reconciler_orphans_dep,
  reconciler_snapshots_dep,
  cli11_dep,
  prometheus_dep,
]
reconciler_app = static_library(
  'reconciler_app',
  'controller.cpp',
  'metrics.cpp',
  'object_tracker.cpp',
  'options.cpp',
  'reconciliation.cpp',
  'status_writer.cpp',
  'work_queue.cpp',
  dependencies: reconciler_app_deps,
  kwargs: module_options,
)
reconciler_app_dep = declare_dependency(
  link_with: reconciler_app,
  dependencies: reconciler_app_deps,
)

executable(
  'lvmd-reconciler',
  'main.cpp',
  dependencies: reconciler_app_dep,
  kwargs: module_options + {'install': true},
)

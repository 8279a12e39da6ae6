reconciler_snapshots_deps = [reconciler_volumes_dep]
reconciler_snapshots = static_library(
  'reconciler_snapshots',
  'backup_location_controller.cpp',
  'online_snapshot.cpp',
  'plan.cpp',
  'repository_plan.cpp',
  'snapshot_controller.cpp',
  'snapshot_status.cpp',
  'transfer_watcher.cpp',
  dependencies: reconciler_snapshots_deps,
  kwargs: module_options,
)
reconciler_snapshots_dep = declare_dependency(
  link_with: reconciler_snapshots,
  dependencies: reconciler_snapshots_deps,
)

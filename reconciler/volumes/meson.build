reconciler_volumes_deps = [client_dep, threads_dep]
reconciler_volumes = static_library(
  'reconciler_volumes',
  'event.cpp',
  'failure.cpp',
  'import.cpp',
  'object_progress.cpp',
  'observed.cpp',
  'plan.cpp',
  'removal.cpp',
  'volume_controller.cpp',
  dependencies: reconciler_volumes_deps,
  kwargs: module_options,
)
reconciler_volumes_dep = declare_dependency(
  link_with: reconciler_volumes,
  dependencies: reconciler_volumes_deps,
)

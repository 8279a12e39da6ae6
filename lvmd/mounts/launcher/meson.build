mount_launcher_deps = [supervisor_dep]
mount_launcher = static_library(
  'mount_launcher',
  'module.cpp',
  'mount_job.cpp',
  'mounters.cpp',
  dependencies: mount_launcher_deps,
  kwargs: module_options,
)
mount_launcher_dep = declare_dependency(
  link_with: mount_launcher,
  dependencies: mount_launcher_deps,
)

volume_launcher_deps = [supervisor_dep]
volume_launcher = static_library(
  'volume_launcher',
  'module.cpp',
  dependencies: volume_launcher_deps,
  kwargs: module_options,
)
volume_launcher_dep = declare_dependency(
  link_with: volume_launcher,
  dependencies: volume_launcher_deps,
)

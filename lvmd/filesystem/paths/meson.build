paths_deps = [api_dep, fs_types_dep]
paths = static_library(
  'paths',
  'kubelet_target.cpp',
  'mount_rules.cpp',
  dependencies: paths_deps,
  kwargs: module_options,
)
paths_dep = declare_dependency(link_with: paths, dependencies: paths_deps)

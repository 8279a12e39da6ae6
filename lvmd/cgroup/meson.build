cgroup_deps = [model_dep]
cgroup = static_library(
  'cgroup',
  'io_max.cpp',
  'lifted_limits.cpp',
  dependencies: cgroup_deps,
  kwargs: module_options,
)
cgroup_dep = declare_dependency(link_with: cgroup, dependencies: cgroup_deps)

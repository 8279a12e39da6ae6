mount_table_deps = [model_dep, paths_dep, libmount_dep]
mount_table = static_library(
  'mount_table',
  'mount_arguments.cpp',
  'mount_table.cpp',
  'users.cpp',
  dependencies: mount_table_deps,
  kwargs: module_options,
)
mount_table_dep = declare_dependency(link_with: mount_table, dependencies: mount_table_deps)

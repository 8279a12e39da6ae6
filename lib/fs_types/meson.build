fs_types_deps = [base_dep]
fs_types = static_library(
  'fs_types',
  'btrfs.cpp',
  'ext4.cpp',
  'fs_type.cpp',
  'mount_options.cpp',
  'repair.cpp',
  'xfs.cpp',
  dependencies: fs_types_deps,
  kwargs: module_options,
)
fs_types_dep = declare_dependency(link_with: fs_types, dependencies: fs_types_deps)

content_deps = [fs_types_dep, libblkid_dep]
content = static_library(
  'content',
  'mkfs.cpp',
  'signatures.cpp',
  dependencies: content_deps,
  kwargs: module_options,
)
content_dep = declare_dependency(link_with: content, dependencies: content_deps)

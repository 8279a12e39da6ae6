lvm_overrides_deps = [libdevmapper_dep]
lvm_overrides = static_library(
  'lvm_overrides',
  'aio_context.cpp',
  'device_search.cpp',
  'udev.cpp',
  dependencies: lvm_overrides_deps,
  kwargs: module_options,
)
lvm_overrides_dep = declare_dependency(link_with: lvm_overrides, dependencies: lvm_overrides_deps)

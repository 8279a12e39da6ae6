model_deps = [base_dep]
model = static_library(
  'model',
  'array.cpp',
  'capacity/autoextend.cpp',
  'capacity/available.cpp',
  'capacity/metadata_space.cpp',
  'condition.cpp',
  'device_class.cpp',
  'device_filter.cpp',
  'disk_access.cpp',
  'erasure.cpp',
  'health.cpp',
  'layout.cpp',
  'lvcreate_arguments.cpp',
  'membership.cpp',
  'names.cpp',
  'request_rules.cpp',
  'tags.cpp',
  'volume_group.cpp',
  dependencies: model_deps,
  kwargs: module_options,
)
model_dep = declare_dependency(link_with: model, dependencies: model_deps)

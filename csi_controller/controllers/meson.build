# The controllers that serve no CSI call.
controllers = static_library(
  'controllers',
  'node_cleanup.cpp',
  'protection.cpp',
  dependencies: controller_service_dep,
  kwargs: module_options,
)
controllers_dep = declare_dependency(link_with: controllers, dependencies: controller_service_dep)

subdir('moves')
subdir('schedule')

controller_kube_deps = [controller_service_dep, kube_dep]
controller_kube = static_library(
  'controller_kube',
  'handlers.cpp',
  'kube_object_store.cpp',
  'object_requests.cpp',
  dependencies: controller_kube_deps,
  kwargs: module_options,
)
controller_kube_dep = declare_dependency(
  link_with: controller_kube,
  dependencies: controller_kube_deps,
)

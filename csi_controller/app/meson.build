controller_app_deps = [
  controller_kube_dep,
  controller_moves_dep,
  controller_schedule_dep,
  controllers_dep,
  http_dep,
  cli11_dep,
  prometheus_dep,
]
controller_app = static_library(
  'controller_app',
  'metrics.cpp',
  'options.cpp',
  'sidecar_server.cpp',
  dependencies: controller_app_deps,
  kwargs: module_options,
)
controller_app_dep = declare_dependency(
  link_with: controller_app,
  dependencies: controller_app_deps,
)

csi_controller_program = executable(
  'csi-controller',
  'main.cpp',
  dependencies: controller_app_dep,
  kwargs: module_options + {'install': true},
)

reconciler_moves_deps = [client_dep, kube_dep, crypto_dep, ssl_dep]
reconciler_moves = static_library(
  'reconciler_moves',
  'move_controller.cpp',
  'move_task.cpp',
  'tls.cpp',
  dependencies: reconciler_moves_deps,
  kwargs: module_options,
)
reconciler_moves_dep = declare_dependency(
  link_with: reconciler_moves,
  dependencies: reconciler_moves_deps,
)

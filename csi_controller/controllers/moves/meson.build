controller_moves_deps = [controller_kube_dep]
controller_moves = static_library(
  'controller_moves',
  'claim_plan.cpp',
  'ends.cpp',
  'move_pass.cpp',
  'move_runner.cpp',
  'plan.cpp',
  'volume_move.cpp',
  dependencies: controller_moves_deps,
  kwargs: module_options,
)
controller_moves_dep = declare_dependency(
  link_with: controller_moves,
  dependencies: controller_moves_deps,
)

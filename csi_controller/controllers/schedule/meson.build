controller_schedule_deps = [kube_dep]
controller_schedule = static_library(
  'controller_schedule',
  'backup_ages.cpp',
  'observation.cpp',
  'plan.cpp',
  'schedule.cpp',
  'schedule_run.cpp',
  dependencies: controller_schedule_deps,
  kwargs: module_options,
)
controller_schedule_dep = declare_dependency(
  link_with: controller_schedule,
  dependencies: controller_schedule_deps,
)

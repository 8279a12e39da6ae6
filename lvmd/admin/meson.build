admin_plan_deps = [cli_dep, config_dep, model_dep]
admin_plan = static_library(
  'admin_plan',
  'plan/array_plan.cpp',
  'plan/disk_plan.cpp',
  'plan/placement.cpp',
  'plan/repair_plan.cpp',
  'plan/service_plan.cpp',
  'plan/state.cpp',
  'plan/step.cpp',
  'plan/storage_plan.cpp',
  dependencies: admin_plan_deps,
  kwargs: module_options,
)
admin_plan_dep = declare_dependency(link_with: admin_plan, dependencies: admin_plan_deps)

admin_deps = [admin_plan_dep, client_dep, mount_table_dep, state_dep]
admin = static_library(
  'admin',
  'commands.cpp',
  'disk_list.cpp',
  'host/executor.cpp',
  'host/extents.cpp',
  'host/mirrors.cpp',
  'host/programs.cpp',
  'host/reader.cpp',
  'host/repair.cpp',
  'internal_commands.cpp',
  'setup.cpp',
  dependencies: admin_deps,
  kwargs: module_options,
)
admin_dep = declare_dependency(link_with: admin, dependencies: admin_deps)

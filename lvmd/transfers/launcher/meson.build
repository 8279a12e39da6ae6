transfer_launcher_deps = [devmapper_dep, supervisor_dep, transfer_records_dep]
transfer_launcher = static_library(
  'transfer_launcher',
  'module.cpp',
  'mover_launcher.cpp',
  'movers.cpp',
  'restic_probe.cpp',
  'systemd_units.cpp',
  dependencies: transfer_launcher_deps,
  kwargs: module_options,
)
transfer_launcher_dep = declare_dependency(
  link_with: transfer_launcher,
  dependencies: transfer_launcher_deps,
)

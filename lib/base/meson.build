base_deps = [fmt_dep]
base = static_library(
  'base',
  'clock.cpp',
  'duration.cpp',
  'error.cpp',
  'failpoint.cpp',
  'fault_record.cpp',
  'files.cpp',
  'io_limits.cpp',
  'log.cpp',
  'process.cpp',
  'run_program.cpp',
  'this_process.cpp',
  'timestamp.cpp',
  'utf8.cpp',
  cpp_args: get_option('tests') ? ['-DLVMD_FAILPOINTS'] : [],
  dependencies: base_deps,
  kwargs: module_options,
)
base_dep = declare_dependency(link_with: base, include_directories: root, dependencies: base_deps)

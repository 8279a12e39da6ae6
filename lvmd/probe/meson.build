probe = static_library(
  'probe',
  'blankness.cpp',
  'journal.cpp',
  'make_filesystem.cpp',
  'run_program.cpp',
  'signatures.cpp',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [base_dep, model_dep, libblkid_dep],
)
probe_dep = declare_dependency(link_with: probe, dependencies: [base_dep, model_dep, libblkid_dep])

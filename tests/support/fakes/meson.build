fakes = static_library(
  'fakes',
  'fake_group.cpp',
  'fake_mounters.cpp',
  'fake_movers.cpp',
  'fake_node.cpp',
  'fake_vg.cpp',
  'fake_worker.cpp',
  'layout.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: [ipc_dep, transfer_records_dep, threads_dep],
)
fakes_dep = declare_dependency(
  link_with: fakes,
  dependencies: [ipc_dep, transfer_records_dep, threads_dep],
)
fake_node = executable(
  'fake-node',
  'main.cpp',
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: fakes_dep,
)

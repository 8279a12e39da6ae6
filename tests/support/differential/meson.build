# Runs in the test VM, between both lvmds: ./dev test --suite node.
executable(
  'diff-client',
  'client_main.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: [contract_client_dep, fmt_dep, json_dep],
  install: true,
  install_dir: libexecdir / 'tests',
)

# Run by ./dev bench, in the test VM.
executable(
  'bench-client',
  files('client_main.cpp', 'measure.cpp'),
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [contract_client_dep, cli11_dep, fmt_dep],
  install: true,
  install_dir: libexecdir / 'bench',
)

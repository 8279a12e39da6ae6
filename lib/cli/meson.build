cli_deps = [api_dep, cli11_dep, json_dep, yaml_dep]
cli_args = [
  '-DLVMD_LIBEXECDIR="' + libexecdir + '"',
  '-DLVMD_SBINDIR="' + get_option('prefix') / get_option('sbindir') + '"',
]
cli = static_library(
  'cli',
  'command_line.cpp',
  'host.cpp',
  'output.cpp',
  'plan.cpp',
  'terminal.cpp',
  cpp_args: cli_args,
  dependencies: cli_deps,
  kwargs: module_options,
)
cli_dep = declare_dependency(link_with: cli, dependencies: cli_deps)

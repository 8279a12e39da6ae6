# The search visits millions of states, so it needs the optimiser.
simulation_options = ['optimization=2', 'debug=false']
# Its arrays are indexed with int, which only clang reports.
simulation_args = ['-Wno-missing-field-initializers', '-Wno-sign-conversion']
simulation_deps = [controller_moves_dep, lvmctl_dep]
simulation = static_library(
  'simulation',
  'cluster.cpp',
  'environment.cpp',
  'host.cpp',
  'nodes.cpp',
  'objects.cpp',
  '../../support/simulation/volumes.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: simulation_args,
  override_options: simulation_options,
  dependencies: simulation_deps,
)
foreach name, source : {
  'simulation-tests': ['test_moves.cpp', 'test_planners.cpp'],
  'simulation-contract': ['contract.cpp'],
}
  executable(
    name,
    'main.cpp',
    source,
    include_directories: root,
    implicit_include_directories: false,
    cpp_args: test_args + simulation_args + [
      '-DLVMD_MOVES_PAGE="' + meson.project_source_root() / 'docs/internals/moves.md' + '"',
    ],
    override_options: name == 'simulation-tests' ? simulation_options : test_options,
    link_with: simulation,
    dependencies: simulation_deps + [catch_runner_dep],
  )
endforeach

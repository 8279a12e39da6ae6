# Meson takes the path relative to each target, and all that use it are two levels below tests/.
catch_pch = '../../support/catch_runner/catch_pch.hpp'
catch_runner = static_library(
  'catch_runner',
  'run_cases.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: dependency('catch2'),
)
catch_runner_dep = declare_dependency(link_with: catch_runner, dependencies: dependency('catch2'))

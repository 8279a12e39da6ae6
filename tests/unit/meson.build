# The unit tests of all modules in one program. They need no root and no device, and do not wait.
unit_sources = files('main.cpp')
unit_deps = []

subdir('base')
subdir('http')
subdir('model')
subdir('config')
subdir('ipc')
subdir('lvm')
subdir('metadata')
subdir('report')
subdir('devmapper')
subdir('state')
subdir('probe')
subdir('mounts')
subdir('transfers')
subdir('volumes')
subdir('server')
subdir('supervisor')
subdir('csi')
subdir('reconciler')

unit_tests = executable(
  'unit-tests',
  unit_sources,
  include_directories: root,
  implicit_include_directories: false,
  # The files of different modules use the same names, so only neighbours are joined.
  override_options: test_options + ['unity_size=8'],
  cpp_pch: catch_pch,
  dependencies: unit_deps + [catch_runner_dep],
  # Tests set only the fields that matter to them; the others have their defaults.
  cpp_args: test_args + ['-Wno-missing-field-initializers'],
  install: false,
)
test('unit', unit_tests)

# Tests are compiled for a short compile time (ADR 15). Fortified sources need an optimiser.
test_options = ['optimization=0', 'debug=false']
test_args = ['-U_FORTIFY_SOURCE', '-DCATCH_CONFIG_FAST_COMPILE']

subdir('catch_runner')
subdir('object_store')
subdir('unit')
subdir('simulation')
subdir('fakes')
subdir('contract')
subdir('rpc')
subdir('system')
subdir('bench')
subdir('differential')
subdir('torture')

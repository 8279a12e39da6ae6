# Tests are compiled for a short compile time (ADR 15). Fortified sources need an optimiser.
test_options = ['optimization=0', 'debug=false']
test_args = ['-U_FORTIFY_SOURCE', '-DCATCH_CONFIG_FAST_COMPILE']

subdir('support/catch_runner')
subdir('support/object_store')
subdir('support/fakes')
subdir('support/contract')
subdir('support/recovery')
subdir('support/differential')
subdir('support/bench')
subdir('local/unit')
subdir('local/simulation')
subdir('local/rpc')
subdir('node')

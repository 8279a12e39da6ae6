# Replaces the libraries whose ABI differs between distributions
# (docs/internals/adr/0046-packages.md).
compiler = meson.get_compiler('cpp')

# prometheus-cpp uses the host's libstdc++, so the programs must not export their own.
add_project_link_arguments(
  '-static-libstdc++',
  '-Wl,--exclude-libs,libstdc++.a',
  '-Wl,--undefined=arc4random',
  '-Wl,--gc-sections',
  language: 'cpp',
)

foreach name, packages : {'grpc': 'grpc++', 'protobuf': 'protobuf', 'yaml': 'yaml-cpp'}
  listed = run_command('pkg-config', '--static', '--libs-only-l', packages, check: true).stdout()
  libraries = [threads_dep]
  foreach word : listed.split()
    # These come from the host, which also updates them.
    is_shared = word in ['-lssl', '-lcrypto', '-lz', '-ldl', '-lrt']
    libraries += compiler.find_library(word.substring(2), static: not is_shared)
  endforeach
  set_variable(name + '_dep', declare_dependency(dependencies: libraries))
endforeach
grpc_dep = [grpc_dep, protobuf_dep]
grpc_reflection_dep = compiler.find_library('grpc++_reflection', static: true)

# Every program depends on fmt.
fmt_dep = declare_dependency(
  compile_args: '-DFMT_HEADER_ONLY',
  link_with: static_library('arc4random', 'arc4random.cpp'),
)

# Debian has prometheus-cpp only as a shared library.
prometheus_library = prometheus_dep.get_variable('libdir') / 'libprometheus-cpp-core.so.1.0'
configure_file(
  input: prometheus_library,
  output: '@PLAINNAME@',
  copy: true,
  install: true,
  install_dir: get_option('prefix') / 'lib/lvmd',
)
prometheus_dep = declare_dependency(
  dependencies: prometheus_dep,
  link_args: '-Wl,-rpath,' + get_option('prefix') / 'lib/lvmd',
)

project(
  'lvmd',
  'cpp',
  version: '0.3.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0.0',
  default_options: [
    # Meson 1.0 has no name for C++23: packaging/meson adds -std=c++23.
    'cpp_std=none',
    'buildtype=debugoptimized',
    'warning_level=3',
    'b_pie=true',
    'b_ndebug=false',
    'prefix=/usr',
    'sysconfdir=/etc',
    'localstatedir=/var',
    # Under SELinux, a program below /usr/lib would run in systemd's domain, without a network.
    'libexecdir=libexec/lvmd',
  ],
)

# A cross compiler may be one release older, because conda-forge's for arm64 is (ADR 69).
oldest = {'gcc': meson.is_cross_build() ? '15' : '16', 'clang': '22'}
cpp = meson.get_compiler('cpp')
if cpp.version().version_compare('<' + oldest.get(cpp.get_id(), '0'))
  error('lvmd needs GCC 16 or clang 22, see "Build" in CONTRIBUTING.md. This is', cpp.get_id(), cpp.version())
endif

# Where `#include "lvmd/..."` starts.
root = include_directories('.')
module_options = {'include_directories': root, 'implicit_include_directories': false}

subdir('packaging/meson')

fmt_dep = dependency('fmt')
protobuf_dep = dependency('protobuf')
grpc_dep = [
  dependency('grpc++'),
  dependency('grpc'),
  dependency('gpr'),
  protobuf_dep,
]
# Debian ships no pkg-config file for reflection.
grpc_reflection_dep = cpp.find_library('grpc++_reflection')
libdevmapper_dep = dependency('devmapper')
lvm2cmd_dep = declare_dependency(
  dependencies: cpp.find_library('lvm2cmd'),
  # liblvm2cmd 2.03.11 uses this library without linking it.
  link_args: ['-Wl,--push-state,--no-as-needed,-ldevmapper-event,--pop-state'],
)
libblkid_dep = dependency('blkid')
libmount_dep = dependency('mount')
libcryptsetup_dep = dependency('libcryptsetup')
systemd_dep = dependency('libsystemd')
seccomp_dep = dependency('libseccomp')
yaml_dep = dependency('yaml-cpp')
cli11_dep = dependency('CLI11')
json_dep = dependency('nlohmann_json')
curl_dep = dependency('libcurl')
crypto_dep = dependency('libcrypto')
ssl_dep = dependency('libssl')
prometheus_dep = dependency('prometheus-cpp-core')
threads_dep = dependency('threads')

libexecdir = get_option('prefix') / get_option('libexecdir')

if get_option('portable')
  subdir('packaging/portable')
endif

subdir('protos')
subdir('lib')
subdir('lvmd')
subdir('reconciler')
subdir('csi_controller')
subdir('lvmctl')
subdir('systemd')
subdir('packaging/udev')
subdir('docs')
if get_option('tests')
  subdir('tests')
endif
if get_option('fuzz')
  subdir('tests/local/fuzz')
endif

# Warnings, errors and hardening for every target.
add_project_arguments(
  meson.get_compiler('cpp').get_supported_arguments(
    '-Wconversion',
    '-Wshadow',
    '-Wnon-virtual-dtor',
    '-Wold-style-cast',
    # Debian's Abseil includes <ciso646>, which has a #warning.
    '-Wno-cpp',
    # ASSIGN_OR_RETURN and Catch2 use __COUNTER__.
    '-Wno-c2y-extensions',
    '-Werror=switch-enum',
    '-Werror=unused-result',
    '-Werror=suggest-override',
    '-Werror=return-type',
    '-fstack-protector-strong',
    '-fstack-clash-protection',
    '-fcf-protection',
    '-mbranch-protection=standard',
  ),
  '-std=c++23',
  '-D_GLIBCXX_ASSERTIONS',
  '-DLVMD_VERSION="' + meson.project_version() + '"',
  language: 'cpp',
)
if get_option('optimization') != '0'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'cpp')
endif
add_project_link_arguments('-Wl,-z,relro', '-Wl,-z,now', '-Wl,--as-needed', language: 'cpp')

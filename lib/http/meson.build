http_deps = [base_dep, threads_dep]
http = static_library(
  'http',
  'endpoint.cpp',
  dependencies: http_deps,
  kwargs: module_options,
)
http_dep = declare_dependency(link_with: http, dependencies: http_deps)

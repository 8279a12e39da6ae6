report_deps = [model_dep, json_dep]
report = static_library(
  'report',
  'report_reader.cpp',
  dependencies: report_deps,
  kwargs: module_options,
)
report_dep = declare_dependency(link_with: report, dependencies: report_deps)

config_deps = [api_dep, fs_types_dep, model_dep, paths_dep, yaml_dep]
config = static_library(
  'config',
  'config.cpp',
  'config_file.cpp',
  'device_class_reader.cpp',
  'findings.cpp',
  'metrics_address.cpp',
  'node.cpp',
  'option_rules.cpp',
  'reload.cpp',
  'yaml_mapping.cpp',
  dependencies: config_deps,
  kwargs: module_options,
)
config_dep = declare_dependency(link_with: config, dependencies: config_deps)

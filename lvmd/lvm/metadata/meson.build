metadata_deps = [model_dep]
metadata = static_library(
  'metadata',
  'config_tree.cpp',
  'device_scan.cpp',
  'disk_layout.cpp',
  'group_parser.cpp',
  'lv_parser.cpp',
  'metadata_reader.cpp',
  'pv_table.cpp',
  'reading.cpp',
  'segment_parser.cpp',
  'thin_block.cpp',
  'thin_metadata.cpp',
  'volume_group_metadata.cpp',
  dependencies: metadata_deps,
  kwargs: module_options,
)
metadata_dep = declare_dependency(link_with: metadata, dependencies: metadata_deps)

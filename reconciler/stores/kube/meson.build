kube_store_deps = [kube_dep]
kube_store = static_library(
  'kube_store',
  'backup_locations.cpp',
  'events.cpp',
  'kube_store.cpp',
  'node_writer.cpp',
  'patch_json.cpp',
  'snapshot_catalog.cpp',
  'volume_handler.cpp',
  dependencies: kube_store_deps,
  kwargs: module_options,
)
kube_store_dep = declare_dependency(link_with: kube_store, dependencies: kube_store_deps)

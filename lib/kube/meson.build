kube_deps = [api_dep, crypto_dep, curl_dep, json_dep, yaml_dep, threads_dep]
kube = static_library(
  'kube',
  'http_client.cpp',
  'json_member.cpp',
  'kube_api.cpp',
  'kubeconfig.cpp',
  'node_capacity.cpp',
  'object_json.cpp',
  'reflector.cpp',
  'snapshot_json.cpp',
  'watch_event.cpp',
  dependencies: kube_deps,
  kwargs: module_options,
)
kube_dep = declare_dependency(link_with: kube, dependencies: kube_deps)

server_deps = [
  http_dep,
  ipc_dep,
  health_proto_dep,
  google_rpc_proto_dep,
  grpc_reflection_dep,
  grpc_dep,
  prometheus_dep,
]
server = static_library(
  'server',
  'call_record.cpp',
  'control.cpp',
  'grpc_endpoint.cpp',
  'health_service.cpp',
  'host.cpp',
  'incomplete_requests.cpp',
  'metrics.cpp',
  'peer_log.cpp',
  'peer_table.cpp',
  'rpc.cpp',
  'serve.cpp',
  dependencies: server_deps,
  kwargs: module_options,
)
server_dep = declare_dependency(link_with: server, dependencies: server_deps)

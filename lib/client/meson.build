client_deps = [api_dep, google_rpc_proto_dep, lvmd_proto_dep, lvmd_v1_services_dep]
client = static_library(
  'client',
  'connection.cpp',
  'lvmd_client.cpp',
  'move_channel.cpp',
  'move_client.cpp',
  'move_plan.cpp',
  'transfer_client.cpp',
  'volume_use_client.cpp',
  dependencies: client_deps,
  kwargs: module_options,
)
client_dep = declare_dependency(link_with: client, dependencies: client_deps)

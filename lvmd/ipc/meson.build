ipc_deps = [model_dep, paths_dep, internal_proto_dep]
ipc = static_library(
  'ipc',
  'channel.cpp',
  'convert_catalog.cpp',
  'convert_state.cpp',
  'kubelet.cpp',
  'program.cpp',
  'state_stream.cpp',
  'version.cpp',
  dependencies: ipc_deps,
  kwargs: module_options,
)
ipc_dep = declare_dependency(link_with: ipc, dependencies: ipc_deps)

# Separate libraries for messages and services: code that stores or forwards messages needs no gRPC.
lvmd_v1_message_sources = []
lvmd_v1_message_headers = []
lvmd_v1_service_sources = []
lvmd_v1_service_headers = []
foreach name : ['mount', 'move', 'owner', 'status', 'transfer', 'volume']
  messages = custom_target(
    'lvmd.v1.' + name + '.proto',
    input: name + '.proto',
    output: [name + '.pb.cc', name + '.pb.h'],
    command: [
      protoc,
      '--proto_path=@SOURCE_ROOT@/protos',
      '--cpp_out=@OUTDIR@/../..',
      '@INPUT@',
    ],
    depend_files: name == 'move' ? files('transfer.proto') : [],
  )
  services = custom_target(
    'lvmd.v1.' + name + '.grpc',
    input: name + '.proto',
    output: [name + '.grpc.pb.cc', name + '.grpc.pb.h'],
    command: [
      protoc,
      '--proto_path=@SOURCE_ROOT@/protos',
      '--grpc_out=@OUTDIR@/../..',
      '--plugin=protoc-gen-grpc=' + grpc_cpp_plugin.full_path(),
      '@INPUT@',
    ],
  )
  lvmd_v1_message_sources += messages
  lvmd_v1_message_headers += messages[1]
  lvmd_v1_service_sources += services
  lvmd_v1_service_headers += services[1]
endforeach

lvmd_v1_messages = static_library(
  'lvmd_v1_messages',
  lvmd_v1_message_sources,
  cpp_args: generated_args,
  override_options: ['unity=off'],
  include_directories: include_directories('../..'),
  dependencies: protobuf_dep,
)
# Include as "lvmd/v1/mount.pb.h".
lvmd_v1_messages_dep = declare_dependency(
  link_with: lvmd_v1_messages,
  sources: lvmd_v1_message_headers,
  include_directories: include_directories('../..', is_system: true),
  dependencies: protobuf_dep,
)
lvmd_v1_services = static_library(
  'lvmd_v1_services',
  lvmd_v1_service_sources,
  cpp_args: generated_args,
  override_options: ['unity=off'],
  include_directories: include_directories('../..'),
  dependencies: [lvmd_v1_messages_dep, grpc_dep],
)
# Include as "lvmd/v1/mount.grpc.pb.h".
lvmd_v1_services_dep = declare_dependency(
  link_with: lvmd_v1_services,
  sources: lvmd_v1_service_headers,
  include_directories: include_directories('../..', is_system: true),
  dependencies: [lvmd_v1_messages_dep, grpc_dep],
)

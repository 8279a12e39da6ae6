reflection_sources = custom_target(
  'reflection.proto',
  input: 'reflection.proto',
  output: [
    'reflection.pb.cc',
    'reflection.pb.h',
    'reflection.grpc.pb.cc',
    'reflection.grpc.pb.h',
  ],
  command: [
    protoc,
    '--proto_path=@CURRENT_SOURCE_DIR@',
    '--cpp_out=@OUTDIR@',
    '--grpc_out=@OUTDIR@',
    '--plugin=protoc-gen-grpc=' + grpc_cpp_plugin.full_path(),
    '@INPUT@',
  ],
)
reflection_proto = static_library(
  'reflection_proto',
  reflection_sources,
  cpp_args: generated_args,
  dependencies: grpc_dep,
)
reflection_proto_dep = declare_dependency(
  link_with: reflection_proto,
  sources: [reflection_sources[1], reflection_sources[3]],
  include_directories: include_directories('.', is_system: true),
  dependencies: grpc_dep,
)

contract_client = static_library(
  'contract_client',
  'client.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: [
    base_dep,
    google_rpc_proto_dep,
    health_proto_dep,
    lvmd_proto_dep,
    lvmd_v1_services_dep,
    reflection_proto_dep,
    threads_dep,
  ],
)
contract_client_dep = declare_dependency(
  link_with: contract_client,
  dependencies: [base_dep, lvmd_proto_dep, lvmd_v1_messages_dep, threads_dep],
)

# The contract cases, which the suites `rpc` and `node` also run.
contract_cases = static_library(
  'contract_cases',
  'crowd.cpp',
  'scratch.cpp',
  'test_create.cpp',
  'test_reads.cpp',
  'test_remove.cpp',
  'test_requests.cpp',
  'test_resize.cpp',
  'test_snapshot.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  cpp_pch: catch_pch,
  override_options: test_options,
  dependencies: [contract_client_dep, catch_runner_dep],
)
contract_cases_dep = declare_dependency(
  link_whole: contract_cases,
  dependencies: [contract_client_dep, catch_runner_dep],
)
contract_tests = executable(
  'contract-tests',
  'main.cpp',
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: contract_cases_dep,
)

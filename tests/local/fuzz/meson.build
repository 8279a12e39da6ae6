# libFuzzer's programs: clang only, and everything that they use is built for it, too
# (`./dev test --suite fuzz`).
fuzz_deps = {
  'quantity': [api_dep],
  'object_json': [kube_store_dep, json_dep],
  'watch': [kube_dep],
  'manifest': [directory_store_dep],
  'record': [directory_store_dep],
  'lvmd_yaml': [config_dep],
  'metadata': [state_dep, libdevmapper_dep],
  'request': [volume_service_dep, mount_service_dep, transfer_service_dep],
  'frame': [ipc_dep],
  'target_status': [devmapper_dep],
  'report': [report_dep],
  'kubelet_target': [paths_dep],
  'restic_output': [mover_dep],
  'move_stream': [mover_dep],
  'thin_mappings': [metadata_dep],
}
foreach name, deps : fuzz_deps
  executable(
    'fuzz-' + name,
    'fuzz_' + name + '.cpp',
    include_directories: root,
    implicit_include_directories: false,
    dependencies: deps,
    link_args: ['-fsanitize=fuzzer'],
    install: false,
  )
endforeach

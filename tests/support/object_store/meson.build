store_contract = static_library(
  'store_contract',
  'store_contract.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  cpp_pch: catch_pch,
  override_options: test_options,
  dependencies: [controller_service_dep, catch_runner_dep],
)
store_contract_dep = declare_dependency(
  link_with: store_contract,
  dependencies: [controller_service_dep, catch_runner_dep],
)
executable(
  'object-store-tests',
  'main.cpp',
  'test_kube_object_store.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  cpp_pch: catch_pch,
  override_options: test_options,
  dependencies: [controller_kube_dep, store_contract_dep],
)

recovery_model = static_library(
  'recovery_model',
  'model_executor.cpp',
  include_directories: root,
  implicit_include_directories: false,
  cpp_args: test_args,
  override_options: test_options,
  dependencies: worker_dep,
)
recovery_model_dep = declare_dependency(link_with: recovery_model, dependencies: worker_dep)

restic_deps = [base_dep, lvmd_v1_messages_dep]
restic = static_library('restic', 'tags.cpp', dependencies: restic_deps, kwargs: module_options)
restic_dep = declare_dependency(link_with: restic, dependencies: restic_deps)

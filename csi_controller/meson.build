# Modules in the order of their dependencies (docs/internals/modules.md).
subdir('service')
subdir('kube')
subdir('controllers')
subdir('app')

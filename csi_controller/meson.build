# Modules in the order of their dependencies (docs/modules.md).
subdir('service')
subdir('kube')
subdir('app')

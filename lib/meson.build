# Modules in the order of their dependencies (docs/internals/modules.md).
subdir('base')
subdir('http')
subdir('api')
subdir('fs_types')
subdir('restic')
subdir('kube')
subdir('client')
subdir('cli')

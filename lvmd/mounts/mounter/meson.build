mounter_deps = [cgroup_dep, content_dep, devmapper_dep, ipc_dep, libcryptsetup_dep, mount_table_dep]
mounter = static_library(
  'mounter',
  'bind.cpp',
  'content.cpp',
  'directory.cpp',
  'encryption.cpp',
  'expansion.cpp',
  'faults.cpp',
  'fsck.cpp',
  'job.cpp',
  'luks.cpp',
  'mounted.cpp',
  'mounting.cpp',
  'published_device.cpp',
  'staging.cpp',
  'unmounting.cpp',
  'unthrottled.cpp',
  'usage.cpp',
  'volume.cpp',
  dependencies: mounter_deps,
  kwargs: module_options,
)
mounter_dep = declare_dependency(link_with: mounter, dependencies: mounter_deps)

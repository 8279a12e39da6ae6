program_options = module_options + {'install': true, 'install_dir': libexecdir}

executable(
  'lvmd',
  'supervisor.cpp',
  'supervisor_modules.cpp',
  cpp_args: supervisor_args,
  dependencies: [volume_launcher_dep, mount_launcher_dep, transfer_launcher_dep],
  kwargs: module_options + {'install': true, 'install_dir': get_option('sbindir')},
)
lvmd_server = executable(
  'lvmd-server',
  'server.cpp',
  'server_modules.cpp',
  'server_recvmsg.cpp',
  dependencies: [volume_service_dep, mount_service_dep, transfer_service_dep, csi_node_dep],
  kwargs: program_options,
)
executable('lvmd-worker', 'worker.cpp', dependencies: worker_dep, kwargs: program_options)
executable('lvmd-observer', 'observer.cpp', dependencies: observer_dep, kwargs: program_options)
executable('lvmd-admin', 'admin.cpp', dependencies: admin_dep, kwargs: program_options)
executable('lvmd-mounter', 'mounter.cpp', dependencies: mounter_dep, kwargs: program_options)
executable('lvmd-mover', 'mover.cpp', dependencies: mover_dep, kwargs: program_options)
executable(
  'lvmd-release-staging',
  'release_staging.cpp',
  dependencies: mounter_dep,
  kwargs: program_options,
)
executable(
  'lvmd-health',
  'health.cpp',
  dependencies: [health_proto_dep, fmt_dep],
  kwargs: program_options,
)
install_data('with-stand-in', install_dir: libexecdir, install_mode: 'rwxr-xr-x')

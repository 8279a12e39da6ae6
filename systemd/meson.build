unit_dir = get_option('prefix') / 'lib/systemd/system'

configure_file(
  input: 'lvmd.service.in',
  output: 'lvmd.service',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir')},
  install: true,
  install_dir: unit_dir,
)
foreach unit : ['lvmd-backup@.service', 'lvmd-reconciler.service', 'lvmd-scrub.service', 'lvmd-trim.service']
  configure_file(
    input: unit + '.in',
    output: unit,
    configuration: {'bindir': get_option('prefix') / get_option('bindir')},
    install: true,
    install_dir: unit_dir,
  )
endforeach
configure_file(
  input: 'lvmd-shutdown.service.in',
  output: 'lvmd-shutdown.service',
  configuration: {'libexecdir': libexecdir},
  install: true,
  install_dir: unit_dir,
)
install_data('flush-at-shutdown', install_dir: libexecdir, install_mode: 'rwxr-xr-x')
install_data(
  'lvmd.socket',
  'lvmd-ro.socket',
  'lvmd-backup@.timer',
  'lvmd-loop.service',
  'lvmd-scrub.timer',
  'lvmd-trim.timer',
  install_dir: unit_dir,
)
configure_file(
  input: 'lvmd.sysusers.in',
  output: 'lvmd.conf',
  configuration: {'lvmd_gid': get_option('lvmd_gid').to_string()},
  install: true,
  install_dir: get_option('prefix') / 'lib/sysusers.d',
)
install_data('../packaging/host-setup', install_dir: libexecdir, install_mode: 'rwxr-xr-x')
install_data('lvmd.tmpfiles', rename: 'lvmd.conf', install_dir: get_option('prefix') / 'lib/tmpfiles.d')

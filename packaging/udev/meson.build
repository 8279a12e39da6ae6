udev_rules_dir = get_option('prefix') / 'lib/udev/rules.d'

foreach rules_name : ['12-lvmd.rules', '59-lvmd.rules']
  configure_file(
    input: 'lvmd.rules',
    output: rules_name,
    copy: true,
    install: true,
    install_dir: udev_rules_dir,
  )
endforeach
install_data('99-z-lvmd.rules', install_dir: udev_rules_dir)
install_data(
  'initramfs-hook',
  rename: 'lvmd',
  install_dir: get_option('prefix') / 'share/initramfs-tools/hooks',
)
install_data(
  'dracut.conf',
  rename: '50-lvmd.conf',
  install_dir: get_option('prefix') / 'lib/dracut/dracut.conf.d',
)

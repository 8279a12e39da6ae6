socket-name: /run/topolvm/lvmd.sock
socket-group: lvmd
metrics-address: 127.0.0.1:9100
strict: false
device-classes:
  - name: ssd
    volume-group: vg0
    default: true
    spare-gb: 10
    stripe: 2
    stripe-size: "64"
    lvcreate-options: ["--type=raid1"]
  - name: thin
    volume-group: vg0
    type: thin
    thin-pool: {name: pool, overprovision-ratio: 5.0}
lvcreate-option-classes:
  - {name: two, options: ["--stripes=2"]}
lvm-command-prefix: [/sbin/lvm]

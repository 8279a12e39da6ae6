group: topolvm.io
name: data
uid: 0f8c1a52-3b9d-4e6f-a1b2-0123456789ab
deviceClass: ssd
created: true
removing: false

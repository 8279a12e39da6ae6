name: Sanitizers
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  sanitizers:
    runs-on: ubuntu-24.04
    container:
      image: docker.io/library/debian:12
      # ThreadSanitizer needs the setting below, which only a privileged container can change.
      options: --privileged --init
    timeout-minutes: 240
    steps:
      - name: Install git, without which the checkout is no repository
        run: |
          apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates git
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: echo 28 >/proc/sys/vm/mmap_rnd_bits
      - run: ./dev test --suite long-sanitizers
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: .cache/logs
          include-hidden-files: true

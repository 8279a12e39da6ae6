# Runs packaging/smoke-test on Ubuntu, which the test VM cannot be.
name: Ubuntu
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ubuntu-${{ github.ref }}
  cancel-in-progress: true
jobs:
  package:
    runs-on: ubuntu-24.04
    container:
      image: docker.io/library/debian:12
    timeout-minutes: 60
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
      - run: ./dev package
      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: build/packages/lvmd_*.deb
  smoke-test:
    needs: package
    strategy:
      fail-fast: false
      matrix:
        host: [ubuntu-22.04, ubuntu-24.04]
    runs-on: ${{ matrix.host }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: package
      - run: sudo packaging/smoke-test ./lvmd_*.deb

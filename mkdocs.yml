# `./dev docs` builds the manual from this file.
site_name: lvmd
site_description: Local LVM storage for Kubernetes and for single hosts
site_dir: build/manual
# With file names in the links, the pages also work without a web server.
use_directory_urls: false
hooks: [tools/dev/docs_hooks.py]
extra_css: [style.css]

theme:
  name: material
  font: false
  features: [navigation.tabs]

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - sane_lists
  - toc: {permalink: true}

nav:
  - Home: index.md
  - Getting started:
      - With Kubernetes: getting-started/kubernetes.md
      - Without Kubernetes: getting-started/standalone.md
  - Guides:
      - In a cluster:
          - guides/expand-claim.md
          - guides/snapshots-and-clones.md
          - guides/backup-claims.md
          - guides/storage-classes.md
          - guides/drain-node.md
          - guides/move-claims.md
          - guides/move-recovery.md
          - guides/lost-node.md
          - guides/recover-cluster.md
          - guides/plain-manifests.md
          - guides/attaching.md
      - On a host:
          - guides/add-disk.md
          - guides/replace-disk.md
          - guides/convert-mirrors.md
          - guides/repair.md
          - guides/full-pool.md
          - guides/backup-volumes.md
          - guides/restore-on-new-host.md
          - guides/undelete.md
          - guides/erase.md
          - guides/configure-by-hand.md
          - guides/manifests.md
      - In a cluster or on a host:
          - guides/installer.md
          - guides/fleet.md
          - guides/encryption.md
          - guides/io-limits.md
          - guides/growing-pools.md
          - guides/mkfs-options.md
          - guides/schedule-backups.md
          - guides/restore-namespace.md
          - guides/revert.md
          - guides/move.md
  - Operations:
      - operations/troubleshooting.md
      - operations/monitoring.md
      - operations/runbook.md
      - operations/sizing.md
      - operations/upgrade.md
  - Migration: migration.md
  - Reference:
      - lvmctl(8): man/lvmctl.8.md
      - lvmd(8): man/lvmd.8.md
      - lvmd.yaml(5): man/lvmd.yaml.5.md
      - lvmd-reconciler(8): man/lvmd-reconciler.8.md
      - csi-controller(8): man/csi-controller.8.md
      - reference/helm.md
      - reference/kubernetes.md
      - reference/metrics.md
      - reference/backups.md
      - reference/grpcurl.md
      - reference/hosts.md
      - reference/compatibility.md
      - reference/security.md
      - reference/performance.md
      - reference/reliability.md
      - reference/test-results.md
  - Limitations: limitations.md
  - Advisories: advisories.md
  - Internals:
      - architecture.md
      - Specification:
          - internals/protocol.md
          - internals/reconciler.md
          - internals/csi.md
          - internals/goals.md
      - internals/moves.md
      - internals/workarounds.md
      - internals/modules.md
      - internals/extending.md
      - internals/releasing.md
      - Decisions: internals/adr/

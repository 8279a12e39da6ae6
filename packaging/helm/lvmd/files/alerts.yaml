# Prometheus alerting rules for the metrics of lvmd-reconciler. The scrape configuration must add
# the label `node`, as docs/operations/monitoring.md shows.
groups:
  - name: lvmd
    rules:
      - alert: LvmdThinPoolDataFilling
        expr: topolvm_thinpool_data_percent >= 80
        for: 10m
        labels: {severity: warning}
        annotations: &data
          summary: A thin pool is running out of data space.
          description: >-
            The pool of device class {{ $labels.device_class }} on {{ $labels.node }} is
            {{ printf "%.0f" $value }}% full. Writes fail when it is full. Extend the pool.
          runbook_url: docs/operations/runbook.md#lvmdthinpooldatafilling
      - alert: LvmdThinPoolDataFilling
        expr: topolvm_thinpool_data_percent >= 90
        for: 1m
        labels: {severity: critical}
        annotations: *data

      - alert: LvmdThinPoolMetadataFilling
        expr: topolvm_thinpool_metadata_percent >= 70
        for: 10m
        labels: {severity: warning}
        annotations: &metadata
          summary: A thin pool is running out of metadata space.
          description: >-
            The metadata of the pool of device class {{ $labels.device_class }} on
            {{ $labels.node }} is {{ printf "%.0f" $value }}% full. Extend the metadata space.
          runbook_url: docs/operations/runbook.md#lvmdthinpoolmetadatafilling
      - alert: LvmdThinPoolMetadataFilling
        expr: topolvm_thinpool_metadata_percent >= 85
        for: 1m
        labels: {severity: critical}
        annotations: *metadata

      - alert: LvmdThinPoolCannotGrow
        expr: lvmd_reconciler_blocked_pools > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A thin pool has reached its threshold and cannot grow.
          description: >-
            A pool of volume group {{ $labels.volume_group }} on {{ $labels.node }} is at its
            maximum or has no space to grow into. Raise autoextend.max-size, or add a disk.
          runbook_url: docs/operations/runbook.md#lvmdthinpoolcannotgrow

      - alert: LvmdIoLimitsNotEnforced
        expr: lvmd_reconciler_unenforced_volumes > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The IO limits of volumes are not in force.
          description: >-
            Volume group {{ $labels.volume_group }} on {{ $labels.node }} has {{ $value }} such
            volume(s). Check that the node uses cgroup v2, and io-limit-cgroups in lvmd.yaml.
          runbook_url: docs/operations/runbook.md#lvmdiolimitsnotenforced

      - alert: LvmdVolumeGroupUnavailable
        expr: lvmd_reconciler_volume_group_healthy == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A volume group or one of its thin pools is unavailable.
          description: >-
            Volume group {{ $labels.volume_group }} on {{ $labels.node }} fails its health check.
            Run `lvmctl status` on the node for the reason.
          runbook_url: docs/operations/runbook.md#lvmdvolumegroupunavailable

      - alert: LvmdRaidDegraded
        expr: lvmd_reconciler_degraded_volumes > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Volumes have lost a disk.
          description: >-
            Volume group {{ $labels.volume_group }} on {{ $labels.node }} has {{ $value }} degraded
            volume(s). Reconnect or replace the disk.
          runbook_url: docs/operations/runbook.md#lvmdraiddegraded

      - alert: LvmdMirrorCopiesDiffer
        expr: lvmd_reconciler_unhealthy_volumes{reason="CopiesDiffer"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A scrub has found differences between the copies of a mirror.
          description: >-
            Volume group {{ $labels.volume_group }} on {{ $labels.node }} has {{ $value }} volume(s)
            on such mirrors. Check the disks.
          runbook_url: docs/operations/runbook.md#lvmdmirrorcopiesdiffer

      - alert: LvmdVolumeUnhealthy
        expr: lvmd_reconciler_unhealthy_volumes{reason!~"CopiesDiffer|LegFailed"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Volumes are unusable or at risk.
          description: >-
            Volume group {{ $labels.volume_group }} on {{ $labels.node }} has {{ $value }} volume(s)
            with {{ $labels.reason }}. Run `lvmctl status` on the node for the remedy.
          runbook_url: docs/operations/runbook.md#lvmdvolumeunhealthy

      - alert: LvmdVolumeFailed
        expr: lvmd_reconciler_volumes{phase="Failed"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Volumes cannot be created or expanded.
          description: >-
            {{ $value }} LogicalVolume(s) on {{ $labels.node }} report a failure. Read their
            conditions.
          runbook_url: docs/operations/runbook.md#lvmdvolumefailed

      - alert: LvmdVolumeMissing
        expr: lvmd_reconciler_missing_volumes > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Volumes have disappeared.
          description: >-
            The volumes of {{ $value }} LogicalVolume(s) on {{ $labels.node }} no longer exist.
            Restore them from a backup.
          runbook_url: docs/operations/runbook.md#lvmdvolumemissing

      - alert: LvmdOrphanedVolumes
        expr: lvmd_reconciler_orphaned_volumes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Volumes without an object occupy space.
          description: >-
            {{ $value }} volume(s) on {{ $labels.node }} have no LogicalVolume. Check their content,
            then remove them.
          runbook_url: docs/operations/runbook.md#lvmdorphanedvolumes

      - alert: LvmdBackupFailed
        expr: lvmd_reconciler_transfers{phase="Failed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A backup, its restore or its deletion has failed.
          description: >-
            The operation {{ $labels.operation }} has failed for {{ $value }} LogicalVolume(s) on
            {{ $labels.node }}. Read the error in status.snapshot.
          runbook_url: docs/operations/runbook.md#lvmdbackupfailed

      - alert: LvmdBackupPending
        expr: lvmd_reconciler_transfers{operation="Backup", phase="Pending"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Backups do not start.
          description: >-
            {{ $value }} backup(s) on {{ $labels.node }} wait to start. Read the conditions of their
            LogicalVolumes.
          runbook_url: docs/operations/runbook.md#lvmdbackuppending

      # A claim without a backup has the age +Inf. A schedule without claims has no age.
      - alert: LvmdBackupOverdue
        expr: >-
          min by (schedule, claim) (lvmd_csi_controller_backup_age_seconds)
          > on (schedule) group_left max by (schedule) (lvmd_csi_controller_backup_max_age_seconds)
          or (max by (schedule) (lvmd_csi_controller_backup_max_age_seconds)
          unless on (schedule) lvmd_csi_controller_backup_age_seconds)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A scheduled backup is overdue.
          description: >-
            The schedule {{ $labels.schedule }} has no recent backup of
            {{ or $labels.claim "any claim" }}. Read the log of its last job.
          runbook_url: docs/operations/runbook.md#lvmdbackupoverdue

      - alert: LvmdBackupStoreDiffers
        expr: max by (schedule, claim, problem) (lvmd_csi_controller_backup_problems) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The store does not have the backups that the cluster expects.
          description: >-
            {{ $value }} backups of {{ $labels.claim }} are {{ $labels.problem }}. Read the log of
            the last job of the schedule {{ $labels.schedule }}.
          runbook_url: docs/operations/runbook.md#lvmdbackupstorediffers

      # A move that waits for its pods, or for the copies of other volumes, has no such series.
      - alert: LvmdMoveStuck
        expr: max by (volume_move) (lvmd_csi_controller_move_stalled_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A move of claims does not advance.
          description: >-
            The VolumeMove {{ $labels.volume_move }} has made no progress for 15 minutes. Its
            status.message says why.
          runbook_url: docs/operations/runbook.md#lvmdmovestuck

      # The next two alerts fire when the metrics of the alerts above are absent.
      - alert: LvmdUnreachable
        expr: lvmd_reconciler_lvmd_connected == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: lvmd does not answer.
          description: >-
            The reconciler on {{ $labels.node }} cannot reach lvmd. Run `lvmctl doctor` on the node.
          runbook_url: docs/operations/runbook.md#lvmdunreachable

      - alert: LvmdObjectsUnreadable
        expr: lvmd_reconciler_lvmd_connected == 1 unless lvmd_reconciler_orphaned_volumes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The reconciler cannot read its LogicalVolume objects.
          description: >-
            The reconciler on {{ $labels.node }} cannot compare objects and volumes, so it does not
            report the health of the volume groups. Read its log.
          runbook_url: docs/operations/runbook.md#lvmdobjectsunreadable

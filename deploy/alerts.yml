# Alerting rules for Prometheus. They expect one job for each cluster.
groups:
  - name: archipel
    rules:
      - alert: ArchipelBackupTooOld
        # Fits a daily backup. The latest time of any node counts, also of one that is down by now.
        expr: time() - max by (job) (max_over_time(archipel_last_backup_timestamp_seconds[26h])) > 26 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The cluster {{ $labels.job }} has no backup from the last 26 hours.
          description: Read the log of the timer or the CronJob archipel-backup. `archipel docs backups` sets them up.
      - alert: ArchipelDiskFillingUp
        # Less than 1 GiB is left, or the room is used up within four hours at the pace of the last one.
        expr: >-
          archipel_disk_room_bytes > 0
          and (archipel_disk_room_bytes < 2 ^ 30 or predict_linear(archipel_disk_room_bytes[1h], 4 * 3600) < 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} will soon refuse writes for lack of disk space.
          description: Delete data or add space. `archipel docs disks` has the commands.
      - alert: ArchipelDiskFull
        expr: archipel_disk_room_bytes == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} refuses writes that add data.
          description: Delete data or add space. The node continues by itself. `archipel docs disks` has the commands.
      - alert: ArchipelLimitReached
        expr: max by (job, limit) (archipel_limit_reached) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The cluster {{ $labels.job }} has reached the limit {{ $labels.limit }}.
          description: Run `archipel doctor`, which says what to do. `archipel docs overhead` lists the limits.

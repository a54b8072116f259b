# Rules for Prometheus, for a job named vesper. When one fires, run vesperctl doctor.
groups:
  - name: vesper
    rules:
      - alert: VesperNodeDown
        expr: up{job="vesper"} == 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      - alert: VesperNoLeader
        expr: etcd_server_has_leader{job="vesper"} == 0
        for: 30s
        annotations: {summary: "{{ $labels.instance }} has no leader"}
      - alert: VesperCommitsStall
        expr: vesper_commit_wait_seconds > 2
        for: 30s
        annotations: {summary: "{{ $labels.instance }} leads, but commits late or not at all"}
      - alert: VesperMemberSick
        expr: vesper_follower_sick == 1 or vesper_disk_wait_seconds > 2
        for: 1m
        annotations: {summary: "{{ $labels.instance }} cannot keep up: check its link and disk"}
      - alert: VesperConnectionLimit
        expr: increase(vesper_refused_connections_total[5m]) > 0
        for: 0s
        annotations: {summary: "{{ $labels.instance }} refuses connections"}
      - alert: VesperFewInodes
        expr: vesper_disk_free_inodes < 16
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has hardly any inodes left"}
      - alert: VesperLogInDoubt
        expr: vesper_log_in_doubt == 1
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has lost a part of its log"}
      # The leader repairs such a WAL within a second, so the alert above seldom fires.
      - alert: VesperDiskCorrupts
        expr: time() - vesper_wal_corruption_timestamp_seconds < 24 * 3600
        for: 0s
        annotations: {summary: "the disk of {{ $labels.instance }} has corrupted or lost a part of its WAL within a day: check or replace it"}
      - alert: VesperFilesLost
        expr: vesper_files_lost == 1
        for: 0s
        annotations: {summary: "{{ $labels.instance }} has lost its files: make a local backup before you restart it"}
      # Disks do not fail on most machines within hours, but a rollout can give each node a wrong path.
      - alert: VesperMajorityReplaced
        expr: 2 * count by (job) (time() - vesper_substitute_timestamp_seconds < 6 * 3600) > count by (job) (up{job="vesper"})
        for: 0s
        annotations: {summary: "most members of {{ $labels.job }} were replaced within six hours: check their data directories and mounts"}
      - alert: VesperSecondProcess
        expr: vesper_ignored_callers > 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} is called by a copy of a member, or by one that has moved"}
      - alert: VesperStateDiffers
        expr: increase(vesper_state_differences_total[1h]) > 0
        for: 0s
        annotations: {summary: "{{ $labels.instance }} has met a node with another state"}
      - alert: VesperLittleRoom
        expr: vesper_disk_full == 1 or vesper_disk_capacity_bytes < 1e8 + 2.5 * etcd_mvcc_db_total_size_in_bytes
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has little room on its disk"}
      - alert: VesperStoreNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes{job="vesper"} > 0.9 * etcd_server_quota_backend_bytes
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has a store that is nearly full"}
      - alert: VesperSlowDisk
        expr: histogram_quantile(0.5, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="vesper"}[5m])) > 0.02
        for: 5m
        annotations: {summary: "{{ $labels.instance }} has a slow disk"}
      - alert: VesperCertificateExpires
        expr: vesper_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has a certificate that expires within 30 days"}
      # A member that was down has missed some backups, so the newest report of each job counts.
      - alert: VesperBackupsStopped
        expr: max by (job) (time() - topk by (job) (1, vesper_backup_timestamp_seconds) > (vesper_backup_interval_seconds > 0))
        for: 5m
        annotations: {summary: "the last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old"}

# Prometheus alerting rules. List this file under rule_files, as docker/prometheus.yml does.
# The `for` durations assume the default timeouts (T = 10 s, W = 60 s: docs/reference/hosts.md#timeouts).
# With longer timeouts, increase them for SpmMissing and SpmHostNotJoined.
# The rules expect scrape jobs named "spm" or "ovirt-spm", and treat each job as one pool.
groups:
  - name: ovirt-spm
    rules:
      # This rule covers whatever 'spm health' reports. The others add trends, and work while no node can judge the pool.
      - alert: SpmProblem
        expr: max by (job, domain, code, severity) (spm_problems{severity!="note"}) > 0
        for: 2m
        annotations:
          summary: Pool '{{ $labels.job }}' has the problem {{ $labels.code }}{{ with $labels.domain }} in domain '{{ . }}'{{ end }}
          description: Run 'spm health' on any host for the cause and the remedy.
          runbook: docs/reference/troubleshooting.md#problem-codes

      # Failover after an SPM crash takes at most 162.5 s.
      - alert: SpmMissing
        expr: sum by (job, domain) (spm_role{role="leading"}) == 0
        for: 4m
        labels: { severity: critical }
        annotations:
          summary: Pool '{{ $labels.job }}' has no SPM{{ with $labels.domain }} in domain '{{ . }}'{{ end }}
          description: >-
            Failover should have completed by now. Running guests continue until their disks need more space. Volumes cannot be
            created, changed or deleted.
          runbook: docs/reference/troubleshooting.md#no-host-becomes-spm

      # Node startup takes at most 160 s.
      - alert: SpmHostNotJoined
        expr: spm_role{role="joining"} == 1
        for: 4m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} is not renewing its lease"
          description: >-
            The node on {{ or $labels.host $labels.instance }} is running without its host id. It cannot become SPM, and the other
            hosts consider this host dead. The most likely cause is that it cannot reach the LUN.
          runbook: docs/reference/troubleshooting.md#a-host-without-its-lease

      # An upgrade takes seconds; startup after a host crash takes one minute.
      # The rule is silent while 'spm health' excuses as many hosts as are down, for a reboot or for maintenance.
      - alert: SpmNodeDown
        expr: >-
          (up{job=~"(ovirt-)?spm"} == 0 unless on (job) count by (job) (up == 0)
          <= max by (job) (sum by (job, domain) (spm_problems{code=~"node-stopped|restarting",severity="note"})))
          or (spm_domain_up == 0 unless on (job, domain) count by (job, domain) (spm_domain_up == 0)
          <= sum by (job, domain) (spm_problems{code=~"node-stopped|restarting",severity="note"}))
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: The node on {{ or $labels.host $labels.instance }} is not responding
          description: >-
            The node or its host is down, or unreachable over the network. If only the node is down, guests whose disks it serves
            over NBD are paused after 25 s. Guests on device-mapper run until a disk needs more space, and guests in a directory or on
            local storage keep running.
          runbook: docs/reference/troubleshooting.md#a-node-is-down

      - alert: SpmHostNotReached
        expr: spm_peers_unreachable > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} cannot reach {{ $value }} of the other hosts over the network"
          description: >-
            These hosts are alive and using the LUN. If one of them is the SPM, extend requests for guests on
            {{ or $labels.host $labels.instance }} may fail. If several hosts cannot reach the same host, check that host first.
          runbook: docs/reference/troubleshooting.md#a-host-is-unreachable

      # The node's own warning looks only one hour ahead, at the growth rate of the last few minutes.
      # This rule requires sustained growth, so that creating one large disk does not trigger it.
      - alert: SpmPoolFullInADay
        expr: >-
          predict_linear(spm_free_bytes[6h], 86400) <= 0 and predict_linear(spm_free_bytes[1h], 86400) <= 0
          unless on (job, domain) spm_space_can_fill == 0
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: Pool '{{ $labels.job }}' will be full within a day
          description: >-
            This forecast uses the growth rate of the last six hours. When the pool is full, guests that need space are paused.
            The SPM is {{ or $labels.host $labels.instance }}.
          runbook: docs/reference/troubleshooting.md#the-pool-is-filling-up

      - alert: SpmPoolFull
        expr: spm_space_level >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            Pool '{{ $labels.job }}' {{ if eq $value 2.0 }}will be full within an hour{{ else if eq $value 3.0 }}has only
            its reserve left{{ else }}is full{{ end }}
          description: >-
            When the pool is full, guests that need space are paused. The SPM is {{ or $labels.host $labels.instance }}.
          runbook: docs/reference/troubleshooting.md#the-pool-is-filling-up

      - alert: SpmPoolLow
        expr: spm_space_level == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Pool '{{ $labels.job }}' is above its warning level
          description: When the pool is full, guests that need space are paused. The SPM is {{ or $labels.host $labels.instance }}.
          runbook: docs/reference/troubleshooting.md#the-pool-is-filling-up

      - alert: SpmPathFailed
        expr: spm_device_paths{state="failed"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} path(s) from {{ or $labels.host $labels.instance }} to {{ $labels.device }} failed"
          description: The guests on this host are paused if its last path fails.
          runbook: docs/reference/troubleshooting.md#a-path-has-failed

      - alert: SpmMetadataFull
        expr: spm_metadata_bytes / spm_metadata_limit_bytes >= 0.5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The LVM metadata of pool '{{ $labels.job }}' has reached {{ $value | humanizePercentage }} of its limit
          description: >-
            At the limit, guests that need space are paused, even if the pool has free space.
            The SPM is {{ or $labels.host $labels.instance }}.
          runbook: docs/reference/troubleshooting.md#the-metadata-is-filling-up

      # Do not page for guests that the node resumes automatically after a short storage outage.
      - alert: SpmGuestsPaused
        expr: spm_guests_on_storage_error > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} guest(s) on {{ or $labels.host $labels.instance }} paused on an I/O error"
          description: >-
            QEMU paused them because a read or write on a disk failed. 'spm guest list' on {{ or $labels.host $labels.instance }}
            lists the guests and the reason.
          runbook: docs/reference/troubleshooting.md#guests-are-paused

      # Extend requests are retried every few seconds. During a failover there is no SPM to grant them.
      - alert: SpmExtendsFail
        expr: increase(spm_guest_extends_total{outcome="refused"}[2m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Extend requests for guests on {{ or $labels.host $labels.instance }} are failing
          description: >-
            Their disks need more space, but every request is refused. A guest is paused when its disk is full. 'spm status' on
            {{ or $labels.host $labels.instance }} shows the reason.
          runbook: docs/reference/troubleshooting.md#extend-requests-fail

      - alert: SpmInterim
        expr: spm_interim == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} is still the interim SPM"
          description: >-
            The deposed SPM has neither stepped down nor been proven dead. Thin volumes are extended; other changes are refused.
          runbook: docs/reference/troubleshooting.md#a-quick-takeover-is-stuck

      - alert: SpmHostFenced
        expr: increase(spm_events_total{kind="host-fenced"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} has fenced a host"
          description: >-
            The host was powered off, and its volumes were released. 'spm events' identifies it.
          runbook: docs/reference/troubleshooting.md#a-host-was-fenced

      - alert: SpmFencingFails
        expr: increase(spm_events_total{kind="fence-failed"}[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} could not fence a host"
          description: >-
            That host's volumes stay blocked, so its guests cannot be restarted. 'spm events' shows the reason.
          runbook: docs/reference/troubleshooting.md#fencing-fails

      # A host may restart a guest before its first scrape, which leaves no increase.
      - alert: SpmGuestRestarted
        expr: >-
          increase(spm_guest_restarts_total{outcome="done"}[1h]) > 0
          or (spm_guest_restarts_total{outcome="done"} > 0 and ignoring (outcome) time() - process_start_time_seconds < 3600)
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} has restarted a guest"
          description: >-
            The guest had crashed, or its host had failed. 'spm events --kind guest-restarted' names it and the cause.
          runbook: docs/reference/troubleshooting.md#a-guest-was-restarted

      - alert: SpmNoWatchdog
        expr: spm_watchdog_unsafe == 1 unless spm_watchdog_timeout_seconds == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.host $labels.instance }} has no watchdog"
          description: >-
            If {{ or $labels.host $labels.instance }} hangs while it is the SPM, a write queued in its kernel can reach the LUN
            after another host has taken over.
          runbook: docs/reference/troubleshooting.md#late-writes

      - alert: SpmLateWrite
        expr: increase(spm_stale_writes_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A late write from a previous SPM reached the LUN
          description: >-
            {{ or $labels.host $labels.instance }} detected the late write and repaired the metadata. No data is lost. The
            previous SPM's host needs a watchdog; 'spm events' identifies that host.
          runbook: docs/reference/troubleshooting.md#late-writes

      # 'spm health' also knows the excluded disks, and that an absent host may have a newer backup. While it judges, it has to agree.
      - alert: SpmBackupOld
        expr: >-
          min by (disk, image) (spm_backup_age_seconds) > 36 * 3600 and on (disk, image) (spm_backup_age_seconds unless on (job)
          (spm_problems unless on (job) spm_problems{code="backup-overdue",severity!="note"} > 0))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Disk {{ $labels.disk }} has had no successful backup for 36 hours
          description: >-
            'journalctl -u spm-backup' on its guest's host shows the reason.
          runbook: docs/reference/troubleshooting.md#a-backup-is-overdue

      - alert: SpmEventsLost
        expr: increase(spm_events_dropped_total[1h]) > 0
        labels: { severity: info }
        annotations:
          summary: The event log is missing events from {{ or $labels.host $labels.instance }}
          description: >-
            The output of 'spm events' is incomplete. Nothing else depends on the event log.
          runbook: docs/reference/troubleshooting.md#events-are-missing

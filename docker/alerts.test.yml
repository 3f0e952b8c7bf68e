# promtool test rules docker/alerts.test.yml
# Each alert has a case in which it fires and a similar case in which it stays silent.
# In a series, a+bxN means a followed by N increments of b, and stale means that the node has stopped responding.
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: SpmMissing fires when no host takes over, and names the pool
    interval: 15s
    input_series:
      - { series: 'spm_role{job="spm",host="hosta",role="leading"}', values: 1x4 stale }
      - { series: 'spm_role{job="spm",host="hostb",role="leading"}', values: 0x60 }
      - { series: 'spm_role{job="other",host="hostc",role="leading"}', values: 1x60 }
    alert_rule_test:
      - eval_time: 12m
        alertname: SpmMissing
        exp_alerts:
          - exp_labels: { severity: critical, job: spm }
            exp_annotations:
              summary: Pool 'spm' has no SPM
              description: >-
                Failover should have completed by now. Running guests continue until their disks need more space. Volumes cannot
                be created, changed or deleted.
              runbook: docs/reference/troubleshooting.md#no-host-becomes-spm

  - name: SpmMissing is silent during a failover that completes within its time limit
    interval: 15s
    input_series:
      - { series: 'spm_role{job="spm",host="hosta",role="leading"}', values: 1x4 stale }
      - { series: 'spm_role{job="spm",host="hostb",role="leading"}', values: 0x15 1x45 }
    promql_expr_test:
      - { expr: 'count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))', eval_time: 15m }

  - name: SpmHostNotJoined fires when startup exceeds its time limit
    interval: 15s
    input_series:
      - { series: 'spm_role{job="spm",host="hosta",role="joining"}', values: 1x40 }
      - { series: 'spm_role{job="spm",host="hostb",role="joining"}', values: 1x11 0x29 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 5m
        exp_samples: [{ labels: '{alertname="SpmHostNotJoined",host="hosta"}', value: 1 }]

  - name: SpmNodeDown fires for a node that is down, not for one that is being upgraded, and not for other jobs
    interval: 15s
    input_series:
      - { series: 'up{job="spm",host="hosta"}', values: 0x40 }
      - { series: 'up{job="ovirt-spm",host="hostb"}', values: 1x4 0x4 1x32 }
      - { series: 'up{job="web",host="hostc"}', values: 0x40 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 5m
        exp_samples: [{ labels: '{alertname="SpmNodeDown",host="hosta"}', value: 1 }]

  - name: SpmHostNotReached fires for a network outage, not for a reconnect, and shows the address if there is no host label
    interval: 15s
    input_series:
      - { series: 'spm_peers_unreachable{job="spm",instance="192.0.2.1:7400"}', values: 2x40 }
      - { series: 'spm_peers_unreachable{job="spm",instance="192.0.2.2:7400"}', values: 0x4 1x4 0x32 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmHostNotReached
        exp_alerts:
          - exp_labels: { severity: warning, job: spm, instance: "192.0.2.1:7400" }
            exp_annotations:
              summary: 192.0.2.1:7400 cannot reach 2 of the other hosts over the network
              description: >-
                These hosts are alive and using the LUN. If one of them is the SPM, extend requests for guests on 192.0.2.1:7400
                may fail. If several hosts cannot reach the same host, check that host first.
              runbook: docs/reference/troubleshooting.md#a-host-is-unreachable
    promql_expr_test:
      - expr: count by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="SpmHostNotReached",instance="192.0.2.1:7400"}', value: 1 }]

  # Each pool starts with 1000 GiB free. The first uses 50 GiB an hour, the second 5, and the third 450 GiB once, in 15 minutes.
  - name: SpmPoolFullInADay fires for a pool with 14 hours left, not for one with a week left or with one large new disk
    interval: 5m
    input_series:
      - { series: 'spm_free_bytes{job="spm",host="hosta"}', values: 1073741824000-4473924267x72 }
      - { series: 'spm_free_bytes{job="other",host="hostc"}', values: 1073741824000-447392427x72 }
      - { series: 'spm_free_bytes{job="third",host="hostd"}', values: 1073741824000x23 912680550400 751619276800 590558003200x47 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 6h
        exp_samples: [{ labels: '{alertname="SpmPoolFullInADay",host="hosta"}', value: 1 }]

  - name: SpmPoolFull fires when an hour is left, not for the node's percentage warning
    interval: 15s
    input_series:
      - { series: 'spm_space_level{job="spm",host="hosta"}', values: 2x40 }
      - { series: 'spm_space_level{job="other",host="hostc"}', values: 1x40 }
      - { series: 'spm_space_level{job="third",host="hostd"}', values: 1x4 2x2 1x34 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmPoolFull
        exp_alerts:
          - exp_labels: { severity: critical, job: spm, host: hosta }
            exp_annotations:
              summary: Pool 'spm' will be full within an hour
              description: When the pool is full, guests that need space are paused. The SPM is hosta.
              runbook: docs/reference/troubleshooting.md#the-pool-is-filling-up
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="SpmPoolFull",host="hosta"}', value: 1 }]

  - name: SpmMetadataFull fires above half of the limit, not below it
    interval: 1m
    input_series:
      - { series: 'spm_metadata_bytes{job="spm",host="hosta"}', values: 600x30 }
      - { series: 'spm_metadata_limit_bytes{job="spm",host="hosta"}', values: 1000x30 }
      - { series: 'spm_metadata_bytes{job="other",host="hostc"}', values: 400x30 }
      - { series: 'spm_metadata_limit_bytes{job="other",host="hostc"}', values: 1000x30 }
    alert_rule_test:
      - eval_time: 20m
        alertname: SpmMetadataFull
        exp_alerts:
          - exp_labels: { severity: warning, job: spm, host: hosta }
            exp_annotations:
              summary: The LVM metadata of pool 'spm' has reached 60% of its limit
              description: At the limit, guests that need space are paused, even if the pool has free space. The SPM is hosta.
              runbook: docs/reference/troubleshooting.md#the-metadata-is-filling-up

  - name: SpmGuestsPaused fires for guests that stay paused, not for those that the node resumes promptly
    interval: 15s
    input_series:
      - { series: 'spm_guests_on_storage_error{job="spm",host="hosta"}', values: 3x40 }
      - { series: 'spm_guests_on_storage_error{job="spm",host="hostb"}', values: 0x4 1x2 0x34 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="SpmGuestsPaused",host="hosta"}', value: 1 }]

  # Requests are retried every 5 s. On hostb they fail until a takeover completes after 160 s.
  - name: SpmExtendsFail fires when extend requests keep failing, not while they wait for a takeover
    interval: 15s
    input_series:
      - { series: 'spm_guest_extends_total{job="spm",host="hosta",outcome="refused"}', values: 0x4 3+3x40 }
      - { series: 'spm_guest_extends_total{job="spm",host="hostb",outcome="refused"}', values: 0x4 3+3x10 33x40 }
      - { series: 'spm_guest_extends_total{job="spm",host="hostc",outcome="extended"}', values: 0+3x44 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="SpmExtendsFail",host="hosta"}', value: 1 }]

  - name: SpmNoWatchdog fires for a host that keeps running without a watchdog, not for one that is starting
    interval: 15s
    input_series:
      - { series: 'spm_watchdog_unsafe{job="spm",host="hosta"}', values: 1x80 }
      - { series: 'spm_watchdog_unsafe{job="spm",host="hostb"}', values: 1x8 0x72 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 16m
        exp_samples: [{ labels: '{alertname="SpmNoWatchdog",host="hosta"}', value: 1 }]

  - name: SpmLateWrite fires for a new late write, not for an old count
    interval: 1m
    input_series:
      - { series: 'spm_stale_writes_total{job="spm",host="hosta"}', values: 0x5 1x5 }
      - { series: 'spm_stale_writes_total{job="spm",host="hostb"}', values: 4x10 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="SpmLateWrite",host="hosta"}', value: 1 }]

  - name: SpmEventsLost fires for newly dropped events, not for an old count
    interval: 1m
    input_series:
      - { series: 'spm_events_dropped_total{job="spm",host="hosta"}', values: 7x5 9x5 }
      - { series: 'spm_events_dropped_total{job="spm",host="hostb"}', values: 7x10 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="SpmEventsLost",host="hosta"}', value: 1 }]

  - name: SpmInterim fires when the interim does not end
    interval: 15s
    input_series:
      - { series: 'spm_interim{host="hosta"}', values: 0x3 1x40 }
    alert_rule_test:
      - eval_time: 7m
        alertname: SpmInterim
        exp_alerts:
          - exp_labels: { severity: warning, host: hosta }
            exp_annotations:
              summary: hosta is still the interim SPM
              description: >-
                The deposed SPM has neither stepped down nor been proven dead. Thin volumes are extended; other changes are refused.
              runbook: docs/reference/troubleshooting.md#a-quick-takeover-is-stuck

  - name: SpmInterim is silent while a dead host is awaited
    interval: 15s
    input_series:
      - { series: 'spm_interim{host="hosta"}', values: 0x3 1x10 0x30 }
    alert_rule_test:
      - eval_time: 7m
        alertname: SpmInterim
        exp_alerts: []

  - name: SpmHostFenced fires after a fencing
    interval: 15s
    input_series:
      - { series: 'spm_events_total{host="hosta",kind="host-fenced"}', values: 0x3 1x40 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmHostFenced
        exp_alerts:
          - exp_labels: { severity: warning, host: hosta, kind: host-fenced }
            exp_annotations:
              summary: hosta has fenced a host
              description: >-
                The host was powered off, and its volumes were released. 'spm events' identifies it.
              runbook: docs/reference/troubleshooting.md#a-host-was-fenced

  - name: SpmHostFenced is silent after a failed attempt
    interval: 15s
    input_series:
      - { series: 'spm_events_total{host="hosta",kind="host-fenced"}', values: 0x43 }
      - { series: 'spm_events_total{host="hosta",kind="fence-failed"}', values: 0x3 1x40 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmHostFenced
        exp_alerts: []

  - name: SpmGuestRestarted fires after a restart
    interval: 15s
    input_series:
      - { series: 'spm_guest_restarts_total{host="hosta",outcome="done"}', values: 0x3 1x40 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmGuestRestarted
        exp_alerts:
          - exp_labels: { severity: warning, host: hosta, outcome: done }
            exp_annotations:
              summary: hosta has restarted a guest
              description: >-
                The guest had crashed, or its host had failed. 'spm events --kind guest-restarted' names it and the cause.
              runbook: docs/reference/troubleshooting.md#a-guest-was-restarted

  - name: SpmGuestRestarted fires after a restart before the first scrape of a node
    interval: 15s
    input_series:
      - { series: 'spm_guest_restarts_total{host="hosta",outcome="done"}', values: 1x43 }
      - { series: 'process_start_time_seconds{host="hosta"}', values: 0x43 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmGuestRestarted
        exp_alerts:
          - exp_labels: { severity: warning, host: hosta, outcome: done }
            exp_annotations:
              summary: hosta has restarted a guest
              description: >-
                The guest had crashed, or its host had failed. 'spm events --kind guest-restarted' names it and the cause.
              runbook: docs/reference/troubleshooting.md#a-guest-was-restarted

  - name: SpmGuestRestarted is silent after a restart of long ago
    interval: 15s
    input_series:
      - { series: 'spm_guest_restarts_total{host="hosta",outcome="done"}', values: 1x43 }
      - { series: 'process_start_time_seconds{host="hosta"}', values: -86400+0x43 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmGuestRestarted
        exp_alerts: []

  - name: SpmFencingFails fires after a failed attempt
    interval: 15s
    input_series:
      - { series: 'spm_events_total{host="hosta",kind="fence-failed"}', values: 0x3 1x40 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmFencingFails
        exp_alerts:
          - exp_labels: { severity: critical, host: hosta, kind: fence-failed }
            exp_annotations:
              summary: hosta could not fence a host
              description: >-
                That host's volumes stay blocked, so its guests cannot be restarted. 'spm events' shows the reason.
              runbook: docs/reference/troubleshooting.md#fencing-fails

  - name: SpmFencingFails is silent after a fencing
    interval: 15s
    input_series:
      - { series: 'spm_events_total{host="hosta",kind="host-fenced"}', values: 0x3 1x40 }
      - { series: 'spm_events_total{host="hosta",kind="fence-failed"}', values: 0x43 }
    alert_rule_test:
      - eval_time: 5m
        alertname: SpmFencingFails
        exp_alerts: []

  - name: SpmMissing and SpmNodeDown fire for one of several domains
    interval: 15s
    input_series:
      - { series: 'spm_role{job="spm",host="hosta",domain="main",role="leading"}', values: 1x60 }
      - { series: 'spm_role{job="spm",host="hosta",domain="san2",role="leading"}', values: 0x60 }
      - { series: 'spm_domain_up{job="spm",host="hostb",domain="main"}', values: 1x60 }
      - { series: 'spm_domain_up{job="spm",host="hostb",domain="san2"}', values: 0x60 }
    promql_expr_test:
      - expr: count by (domain) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: '{domain="san2"}', value: 2 }]

  - name: SpmBackupOld fires only for a disk that no host has backed up
    interval: 1m
    input_series:
      - { series: 'spm_backup_age_seconds{host="hosta",disk="db",image="1"}', values: 130000+60x30 }
      - { series: 'spm_backup_age_seconds{host="hosta",disk="migrated",image="2"}', values: 900000+60x30 }
      - { series: 'spm_backup_age_seconds{host="hostb",disk="migrated",image="2"}', values: 80000+60x30 }
    alert_rule_test:
      - eval_time: 20m
        alertname: SpmBackupOld
        exp_alerts:
          - exp_labels: { severity: warning, disk: db, image: "1" }
            exp_annotations:
              summary: Disk db has had no successful backup for 36 hours
              description: >-
                'journalctl -u spm-backup' on its guest's host shows the reason.
              runbook: docs/reference/troubleshooting.md#a-backup-is-overdue

  - name: SpmProblem fires with the problem's severity, across a change of the SPM, and not for a note or a short problem
    interval: 15s
    input_series:
      - { series: 'spm_problems{job="spm",host="hosta",code="host-lost",severity="warning"}', values: 1x5 stale }
      - { series: 'spm_problems{job="spm",host="hostb",code="host-lost",severity="warning"}', values: _x5 1x20 }
      - { series: 'spm_problems{job="spm",host="hostb",code="maintenance",severity="note"}', values: 1x25 }
      - { series: 'spm_problems{job="spm",host="hostb",code="no-spm",severity="critical"}', values: 0x5 1x4 0x15 }
    alert_rule_test:
      - eval_time: 135s
        alertname: SpmProblem
        exp_alerts:
          - exp_labels: { severity: warning, job: spm, code: host-lost }
            exp_annotations:
              summary: Pool 'spm' has the problem host-lost
              description: Run 'spm health' on any host for the cause and the remedy.
              runbook: docs/reference/troubleshooting.md#problem-codes

  - name: SpmPoolLow fires for a pool that stays above its warning level
    interval: 1m
    input_series:
      - { series: 'spm_space_level{job="spm",host="hosta"}', values: 1x40 }
      - { series: 'spm_space_level{job="other",host="hostc"}', values: 1x10 0x30 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="SpmPoolLow",host="hosta"}', value: 1 }]

  - name: SpmPathFailed fires for a path that stays down
    interval: 1m
    input_series:
      - { series: 'spm_device_paths{job="spm",host="hosta",device="san",state="failed"}', values: 1x10 }
      - { series: 'spm_device_paths{job="spm",host="hostb",device="san",state="failed"}', values: 1x2 0x8 }
      - { series: 'spm_device_paths{job="spm",host="hostb",device="san",state="usable"}', values: 1x2 2x8 }
    promql_expr_test:
      - expr: count by (alertname, host) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="SpmPathFailed",host="hosta"}', value: 1 }]

  - name: SpmNodeDown is silent for a host that is excused, unless more hosts are down
    interval: 15s
    input_series:
      - { series: 'up{job="spm",host="hosta"}', values: 0x40 }
      - { series: 'spm_problems{job="spm",host="hostb",code="node-stopped",severity="note"}', values: 1x40 }
      - { series: 'up{job="ovirt-spm",host="hostc"}', values: 0x40 }
      - { series: 'up{job="ovirt-spm",host="hostd"}', values: 0x40 }
      - { series: 'spm_problems{job="ovirt-spm",host="hoste",code="node-stopped",severity="note"}', values: 1x40 }
    promql_expr_test:
      - expr: count by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 5m
        exp_samples: [{ labels: '{alertname="SpmNodeDown",job="ovirt-spm"}', value: 2 }]

  - name: SpmPoolFullInADay and SpmNoWatchdog are silent for a pool that cannot fill, and does without watchdogs
    interval: 5m
    input_series:
      - { series: 'spm_free_bytes{job="spm",host="hosta"}', values: 1073741824000-4473924267x72 }
      - { series: 'spm_space_can_fill{job="spm",host="hosta"}', values: 0x72 }
      - { series: 'spm_watchdog_unsafe{job="spm",host="hosta"}', values: 1x72 }
      - { series: 'spm_watchdog_timeout_seconds{job="spm",host="hosta"}', values: 0x72 }
    promql_expr_test:
      - { expr: 'count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))', eval_time: 6h }

  - name: SpmBackupOld follows the verdict while a node judges the pool
    interval: 1m
    input_series:
      - { series: 'spm_backup_age_seconds{job="spm",host="hosta",disk="excused",image="1"}', values: 900000+60x30 }
      - { series: 'spm_problems{job="spm",host="hosta",code="backup-overdue",severity="note"}', values: 1x30 }
      - { series: 'spm_backup_age_seconds{job="other",host="hostc",disk="db",image="2"}', values: 900000+60x30 }
      - { series: 'spm_problems{job="other",host="hostc",code="backup-overdue",severity="warning"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (disk) (ALERTS{alertname="SpmBackupOld",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{disk="db"}', value: 1 }]

# Alerts for Prometheus: promtool check rules rules.yaml. What to do about each is in its description.
# They expect one job of Prometheus for each installation of Holdfast, with all its replicas.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNoLeader
        expr: sum by (job) (holdfast_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No replica of {{ $labels.job }} leads"
          description: "JobManagers can commit no checkpoint. Look for election.unavailable, election.unconnected and store errors in the logs; `holdfast status` asks every replica."
      - alert: HoldfastTwoLeaders
        expr: sum by (job) (holdfast_leader) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.job }} believe that they lead"
          description: "Nothing is lost: the store takes writes of one of them only. One is cut off from the store, or sleeps; restart the one with the lower holdfast_epoch."
      - alert: HoldfastDown
        expr: up == 0 and on (job, instance) count by (job, instance) (count_over_time(holdfast_leader[1d]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.instance }} of {{ $labels.job }} cannot be scraped"
          description: "It is gone, or it refuses the scrape: its certificate, or the token of role read-only."
      - alert: HoldfastLeadershipMoves
        expr: sum by (job) (changes(holdfast_leader[30m])) > 6
        labels: {severity: warning}
        annotations:
          summary: "The leadership of {{ $labels.job }} has moved more than three times in half an hour"
          description: "Too little CPU, or an election service that is slow: see docs/operations/troubleshooting.md, The leading replica changes often."
      - alert: HoldfastStoreFails
        expr: >
          sum by (job, store) (rate(holdfast_store_calls_total{status!~"OK|NOT_FOUND|EXISTS|CANCELED"}[5m]))
          / sum by (job, store) (rate(holdfast_store_calls_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to the {{ $labels.store }} store of {{ $labels.job }} fail"
          description: "Jobs run on, and their checkpoints are not acknowledged. The log says what the storage answers (docs/concepts/stores.md)."
      - alert: HoldfastStoreSlow
        expr: histogram_quantile(0.99, sum by (job, store, le) (rate(holdfast_store_call_seconds_bucket{call="create"}[5m]))) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A write to the {{ $labels.store }} store of {{ $labels.job }} takes {{ $value | humanizeDuration }} (p99)"
          description: "Each checkpoint waits for one such write."
      - alert: HoldfastStoreFull
        expr: sum by (job) (increase(holdfast_answers_total{status="FULL"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The storage of {{ $labels.job }} is full"
          description: "Writes are refused and none is lost; service resumes by itself when there is room (docs/operations/README.md)."
      - alert: HoldfastCorrupt
        expr: sum by (job) (increase(holdfast_answers_total{status="CORRUPT"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has met stored data that is damaged"
          description: "The log names the object, the byte and the remedy."
      - alert: HoldfastWritesUnsure
        expr: sum by (job) (increase(holdfast_answers_total{status=~"UNKNOWN|UNAVAILABLE"}[5m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} could not say of {{ $value | humanize }} calls in five minutes whether they were written, or refused them"
          description: "The storage is slow or away: see HoldfastStoreFails and HoldfastStoreSlow."
      - alert: HoldfastLimitReached
        expr: >
          sum by (job) (increase(holdfast_answers_total{status="LIMIT"}[10m]))
          + sum by (job) (increase(holdfast_connections_refused_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} refuses calls because a limit is reached"
          description: "docs/operations/security.md, Limits, names the setting of each."
      - alert: HoldfastStrangers
        expr: >
          sum by (job) (rate(holdfast_answers_total{status=~"UNAUTHENTICATED|FORBIDDEN"}[10m]))
          + sum by (job) (rate(holdfast_handshakes_failed_total[10m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} turns away {{ $value | humanize }} calls a second"
          description: "A token or certificate has run out, or somebody tries: access.* and tls.* in the log."
      - alert: HoldfastStaleJobManager
        expr: sum by (job) (increase(holdfast_answers_total{status="FENCED"}[10m])) > 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A JobManager that was replaced goes on writing to {{ $labels.job }}"
          description: "All of it is refused. `holdfast leaders` shows who leads; stop the other one."
      - alert: HoldfastProbesUnreachable
        expr: sum by (job) (holdfast_jobmanager_probes{state="unreachable"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} cannot probe the RPC port of {{ $value }} JobManagers"
          description: "Failover after a crash of these JobManagers is slower. The log event probe.unreachable names each cluster and address. Check firewalls and network policies."
      - alert: HoldfastCollectionFails
        expr: max by (job) (holdfast_gc_failing_jobs) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Files of {{ $value }} jobs of {{ $labels.job }} cannot be collected"
          description: "`holdfast gc status` says why."
      - alert: HoldfastDiscardsPile
        expr: max by (job) (holdfast_gc_discards) > 1000
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} deletions of checkpoints of {{ $labels.job }} are not finished"
          description: "JobManagers do not get on with them, and neither does the daemon: `holdfast gc status`, gc.rate."
      - alert: HoldfastQuota
        expr: max by (job, flink_namespace, quota) (holdfast_quota_used / holdfast_quota_limit) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Namespace '{{ $labels.flink_namespace }}' uses {{ $value | humanizePercentage }} of its limit for {{ $labels.quota }}"
          description: "At the limit new clusters and job graphs are refused: delete what is over, or raise limit.*."
      - alert: HoldfastOrphan
        expr: max by (job, verdict) (holdfast_orphans_clusters{verdict=~"leftover-would-.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clusters are {{ $labels.verdict }}"
          description: "The next cluster of that id would run their jobs again, or not start from what it is given: `holdfast orphans list`, `explain`, `clean`."
      - alert: HoldfastZombiePair
        expr: max by (job) (holdfast_orphans_pairs) > 0 or max by (job) (holdfast_orphans_clusters{verdict="zombie-pair"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Two clusters run at once and get in each other's way"
          description: "`holdfast orphans list` names both: stop one of them."
      - alert: HoldfastBrokenPointer
        expr: max by (job) (holdfast_orphans_clusters{verdict="broken-pointer"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "HA metadata of {{ $value }} clusters names files that are gone"
          description: "Their next JobManager fails: `holdfast orphans explain` says which checkpoint can be read."
      - alert: HoldfastNotLooking
        expr: max by (job) (holdfast_orphans_looked_seconds) > 0 and time() - max by (job) (holdfast_orphans_looked_seconds) > 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has not seen the other Flink clusters for {{ $value | humanizeDuration }}"
          description: "The webhook allows everything meanwhile. GET /v1/orphans says why in `error`."
  # What Flink's own reporter for Prometheus tells of its jobs.
  - name: flink
    rules:
      - alert: FlinkNoCheckpoint
        # Ten minutes: a few times the usual interval.
        expr: increase(flink_jobmanager_job_numberOfCompletedCheckpoints[10m]) == 0 and flink_jobmanager_job_numberOfInProgressCheckpoints offset 10m >= 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_name }} has completed no checkpoint for ten minutes"
          description: "Make the window longer for jobs with a longer interval."
      - alert: FlinkCheckpointSlow
        expr: flink_jobmanager_job_lastCheckpointDuration > 60000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Checkpoints of job {{ $labels.job_name }} take longer than a minute"
          description: "Backpressure, or slow storage."
      - alert: FlinkCheckpointsFail
        expr: >
          increase(flink_jobmanager_job_numberOfFailedCheckpoints[15m]) >= 3
          and increase(flink_jobmanager_job_numberOfCompletedCheckpoints[15m]) == 0
        labels: {severity: critical}
        annotations:
          summary: "The last checkpoints of job {{ $labels.job_name }} have all failed"
          description: "See the JobManager's log, and HoldfastStoreFails."
      - alert: FlinkRestarts
        expr: increase(flink_jobmanager_job_numRestarts[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_name }} has restarted more than three times in a quarter of an hour"
          description: "The exception history of the job says why."

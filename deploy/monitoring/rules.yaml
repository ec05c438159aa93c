# Prometheus alert rules for Holdfast. The runbook is in docs/operations/README.md#alert-runbook.
# The rules expect one Prometheus job per Holdfast installation, which scrapes all its replicas.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNoLeader
        expr: sum by (job) (holdfast_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leading replica"
          description: "JobManagers cannot commit checkpoints. Run `holdfast status`, and check the logs for election.unavailable, election.unconnected and store errors."
      - alert: HoldfastTwoLeaders
        expr: sum by (job) (holdfast_leader) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.job }} report that they are the leader"
          description: "No data is lost: the store accepts writes from only one leader. One replica is paused or cannot reach the store. Restart the replica with the lower holdfast_epoch."
      - alert: HoldfastDown
        expr: up == 0 and on (job, instance) count by (job, instance) (count_over_time(holdfast_leader[1d]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.instance }} of {{ $labels.job }} cannot be scraped"
          description: "The replica is down or rejects the scrape. Check the process, its certificate and the scraper's token (role read-only)."
      - alert: HoldfastLeadershipMoves
        expr: sum by (job) (changes(holdfast_leader[30m])) > 6
        labels: {severity: warning}
        annotations:
          summary: "The leading replica of {{ $labels.job }} changed more than 3 times in 30 minutes"
          description: "The replicas lack CPU, or the election backend is slow. See docs/operations/troubleshooting.md#the-leading-replica-changes-often."
      - alert: HoldfastStoreFails
        expr: >
          sum by (job, store) (rate(holdfast_store_calls_total{status!~"OK|NOT_FOUND|EXISTS|CANCELED"}[5m]))
          / sum by (job, store) (rate(holdfast_store_calls_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to the {{ $labels.store }} store of {{ $labels.job }} fail"
          description: "Jobs keep running, but their checkpoints are not acknowledged. The daemon's log shows the storage error. See docs/operations/troubleshooting.md#storage-errors."
      - alert: HoldfastStoreSlow
        expr: histogram_quantile(0.99, sum by (job, store, le) (rate(holdfast_store_call_seconds_bucket{call="create"}[5m]))) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 write latency of the {{ $labels.store }} store of {{ $labels.job }} is {{ $value | humanizeDuration }}"
          description: "Each checkpoint waits for one write to the metadata store. Check for throttling, a full HDFS DataNode or a busy disk."
      - alert: HoldfastStoreFull
        expr: sum by (job) (increase(holdfast_answers_total{status="FULL"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The metadata store of {{ $labels.job }} is full"
          description: "Writes are rejected, but no data is lost. The service resumes automatically when space is available. See docs/operations/README.md#disk-full."
      - alert: HoldfastCorrupt
        expr: sum by (job) (increase(holdfast_answers_total{status="CORRUPT"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} found corrupt data in its metadata store"
          description: "The daemon's log names the object, the byte offset and the remedy. See docs/operations/README.md#data-corruption."
      - alert: HoldfastWritesUnsure
        expr: sum by (job) (increase(holdfast_answers_total{status=~"UNKNOWN|UNAVAILABLE"}[5m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests to {{ $labels.job }} in 5 minutes were rejected as unavailable or have an unknown outcome"
          description: "The metadata store is slow or unreachable. See the alerts HoldfastStoreFails and HoldfastStoreSlow."
      - alert: HoldfastLimitReached
        expr: >
          sum by (job) (increase(holdfast_answers_total{status="LIMIT"}[10m]))
          + sum by (job) (increase(holdfast_connections_refused_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} rejects requests because a limit is reached"
          description: "Stop the offending client or raise the limit. See docs/operations/security.md#limits."
      - alert: HoldfastStrangers
        expr: >
          sum by (job) (rate(holdfast_answers_total{status=~"UNAUTHENTICATED|FORBIDDEN"}[10m]))
          + sum by (job) (rate(holdfast_handshakes_failed_total[10m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} rejects {{ $value | humanize }} unauthenticated or unauthorized requests per second"
          description: "A token or certificate has expired, or an unknown client is trying to connect. Check the log events access.* and tls.*."
      - alert: HoldfastStaleJobManager
        expr: sum by (job) (increase(holdfast_answers_total{status="FENCED"}[10m])) > 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A replaced JobManager keeps sending writes to {{ $labels.job }}"
          description: "All its writes are rejected. `holdfast leaders` shows the current leader. Stop the previous leader."
      - alert: HoldfastJobWithoutLeader
        # A job without a job graph can have the state "no graph", so only the built-in alert shows it.
        expr: >
          max by (job) (holdfast_jobs_by_state{state="no leader"}) > 0
          or max by (job) (sum by (job, instance) (holdfast_job_alert{rule="cluster-without-leader"})) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} unfinished Flink jobs of {{ $labels.job }} have no leading JobManager"
          description: "These jobs do not run. `holdfast jobs -A -l health=critical` lists them."
      - alert: HoldfastJobFailed
        # The window bridges a change of the leading replica.
        expr: max by (job, flink_namespace, flink_cluster, flink_job) (max_over_time(holdfast_job_alert{rule="job-failed"}[2m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Job {{ $labels.flink_job }} of {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }} has failed and will not restart"
          description: "`holdfast jobs {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }}` shows the cause, and `holdfast recover {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }} {{ $labels.flink_job }}` finds the latest state."
      - alert: HoldfastJobStartedEmpty
        expr: max by (job, flink_namespace, flink_cluster, flink_job) (max_over_time(holdfast_job_alert{rule="job-started-empty"}[2m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.flink_job }} of {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }} has started without the state of its previous run"
          description: "`holdfast alerts list` shows the path of that state."
      - alert: HoldfastCheckpointsFailing
        expr: max by (job, flink_namespace, flink_cluster, flink_job) (max_over_time(holdfast_job_alert{rule="checkpoint-failing"}[2m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The checkpoints of job {{ $labels.flink_job }} of {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }} do not complete"
          description: "The JobManager's log has the cause."
      - alert: HoldfastProbesUnreachable
        expr: sum by (job) (holdfast_jobmanager_probes{state="unreachable"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} cannot probe the RPC port of {{ $value }} JobManagers"
          description: "Failover after a crash of these JobManagers is slower. The log event probe.unreachable names each cluster and address. Check firewalls and network policies."
      - alert: HoldfastJobNotRestorable
        # The window bridges a change of the leading replica.
        expr: max by (job, flink_namespace, flink_cluster, flink_job) (max_over_time(holdfast_job_not_restorable[2m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Job {{ $labels.flink_job }} of {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }} cannot be restored"
          description: "Its next failover will fail. Run `holdfast recover {{ $labels.flink_namespace }}/{{ $labels.flink_cluster }} {{ $labels.flink_job }}`. If it cannot put the files back and the job is still running, take a savepoint now, and add --folder for it. If a JAR or the job graph is missing, resubmit the job with its JAR."
      - alert: HoldfastMirrorBehind
        expr: max by (job) (holdfast_mirror_behind_jobs) > 0
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $value }} jobs of {{ $labels.job }} is behind by more than alerts.mirror-lag"
          description: "The status page shows the age of each copy and the last error under Mirror. If copying is only too slow, raise mirror.bandwidth."
      - alert: HoldfastTaskProcessFailing
        expr: increase(holdfast_task_process_failures_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The task process {{ $labels.kind }} of {{ $labels.instance }} has crashed, hung or run out of memory"
          description: "Its tasks are retried, and HA is not affected. The log event tasks.process_failed has the cause."
      - alert: HoldfastChecksOverdue
        expr: max by (job) (holdfast_verify_overdue_jobs) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has not checked the restorability of {{ $value }} jobs within verify.interval"
          description: "The checkpoint storage hangs or is too slow. Restore the storage, or raise verify.interval."
      - alert: HoldfastCollectionFails
        expr: max by (job) (holdfast_gc_failing_jobs) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Garbage collection fails for {{ $value }} jobs of {{ $labels.job }}"
          description: "Checkpoint storage keeps growing. `holdfast gc status` shows the error for each job."
      - alert: HoldfastDiscardsPile
        expr: max by (job) (holdfast_gc_discards) > 1000
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} checkpoint deletions are pending in {{ $labels.job }}"
          description: "Deletions of subsumed checkpoints are falling behind. Check `holdfast gc status` and the setting gc.rate."
      - alert: HoldfastQuota
        expr: max by (job, flink_namespace, quota) (holdfast_quota_used / holdfast_quota_limit) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Namespace '{{ $labels.flink_namespace }}' uses {{ $value | humanizePercentage }} of its quota for {{ $labels.quota }}"
          description: "At the limit, new clusters, job graphs or clients are rejected. Cancel jobs that are no longer needed, or raise the limit.* setting."
      - alert: HoldfastOrphan
        expr: max by (job, verdict) (holdfast_orphans_clusters{verdict=~"leftover-would-.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} clusters have orphaned HA metadata with the verdict {{ $labels.verdict }}"
          description: "The next cluster with the same ID would restart old jobs or ignore its configured restore path. Run `holdfast orphans list`, then `holdfast orphans explain` and `holdfast orphans clean`."
      - alert: HoldfastZombiePair
        expr: max by (job) (holdfast_orphans_pairs) > 0 or max by (job) (holdfast_orphans_clusters{verdict="zombie-pair"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Two running Flink clusters use the same data"
          description: "`holdfast orphans list` shows both clusters. Stop one of them."
      - alert: HoldfastBrokenPointer
        expr: max by (job) (holdfast_orphans_clusters{verdict="broken-pointer"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The HA metadata of {{ $value }} clusters references missing files"
          description: "The next JobManager of each cluster will fail. `holdfast orphans explain` shows which checkpoint is readable."
      - alert: HoldfastNotLooking
        expr: max by (job) (holdfast_orphans_looked_seconds) > 0 and time() - max by (job) (holdfast_orphans_looked_seconds) > 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has not completed an orphan scan for {{ $value | humanizeDuration }}"
          description: "The admission webhook allows everything until a scan succeeds. The field `error` in GET /v1/orphans shows the cause."
  # These rules use the metrics of Flink's Prometheus reporter.
  - name: flink
    rules:
      - alert: FlinkNoCheckpoint
        # The window should be several times the checkpoint interval.
        expr: increase(flink_jobmanager_job_numberOfCompletedCheckpoints[10m]) == 0 and flink_jobmanager_job_numberOfInProgressCheckpoints offset 10m >= 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_name }} has not completed a checkpoint for 10 minutes"
          description: "Check the job in Flink's web UI. For jobs with a longer checkpoint interval, widen the window of this rule."
      - alert: FlinkCheckpointSlow
        expr: flink_jobmanager_job_lastCheckpointDuration > 60000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Checkpoints of job {{ $labels.job_name }} take longer than 1 minute"
          description: "Check for backpressure and slow checkpoint storage."
      - alert: FlinkCheckpointsFail
        expr: >
          increase(flink_jobmanager_job_numberOfFailedCheckpoints[15m]) >= 3
          and increase(flink_jobmanager_job_numberOfCompletedCheckpoints[15m]) == 0
        labels: {severity: critical}
        annotations:
          summary: "All checkpoints of job {{ $labels.job_name }} in the last 15 minutes failed"
          description: "Check the JobManager's log and the alert HoldfastStoreFails."
      - alert: FlinkRestarts
        expr: increase(flink_jobmanager_job_numRestarts[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_name }} restarted more than 3 times in 15 minutes"
          description: "The job's exception history in Flink's web UI shows the cause."

# Each alert fires when it should, and no sooner: promtool test rules. ./test chart runs it.
rule_files: [../../deploy/monitoring/rules.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy installation
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast", instance="a"}', values: '1x90'}
      - {series: 'up{job="holdfast", instance="b"}', values: '1x90'}
      - {series: 'up{job="other", instance="c"}', values: '0x90'}
      - {series: 'holdfast_leader{job="holdfast", instance="a"}', values: '1x30 0x60'}
      - {series: 'holdfast_leader{job="holdfast", instance="b"}', values: '0x30 1x60'}
      - {series: 'holdfast_store_calls_total{job="holdfast", instance="b", store="s3", call="create", status="OK"}', values: '0+100x90'}
      - {series: 'holdfast_store_calls_total{job="holdfast", instance="b", store="s3", call="read", status="NOT_FOUND"}', values: '0+100x90'}
      - {series: 'holdfast_store_call_seconds_bucket{job="holdfast", instance="b", store="s3", call="create", le="0.1"}', values: '0+100x90'}
      - {series: 'holdfast_store_call_seconds_bucket{job="holdfast", instance="b", store="s3", call="create", le="+Inf"}', values: '0+100x90'}
      - {series: 'holdfast_answers_total{job="holdfast", instance="b", status="OK"}', values: '0+100x90'}
      - {series: 'holdfast_answers_total{job="holdfast", instance="b", status="FULL"}', values: '0x90'}
      - {series: 'holdfast_answers_total{job="holdfast", instance="b", status="CORRUPT"}', values: '0x90'}
      - {series: 'holdfast_answers_total{job="holdfast", instance="b", status="LIMIT"}', values: '0x90'}
      - {series: 'holdfast_connections_refused_total{job="holdfast", instance="b"}', values: '0x90'}
      - {series: 'holdfast_handshakes_failed_total{job="holdfast", instance="b"}', values: '0x90'}
      - {series: 'holdfast_gc_failing_jobs{job="holdfast", instance="b"}', values: '0x90'}
      - {series: 'holdfast_gc_discards{job="holdfast", instance="b"}', values: '5x90'}
      - {series: 'holdfast_orphans_clusters{job="holdfast", instance="b", verdict="leftover-would-revive"}', values: '0x90'}
      - {series: 'holdfast_orphans_clusters{job="holdfast", instance="b", verdict="leftover-harmless"}', values: '3x90'}
      - {series: 'holdfast_orphans_pairs{job="holdfast", instance="b"}', values: '0x90'}
      - {series: 'holdfast_orphans_looked_seconds{job="holdfast", instance="b"}', values: '0+60x90'}
      - {series: 'flink_jobmanager_job_numberOfCompletedCheckpoints{job_name="j"}', values: '0+1x90'}
      - {series: 'flink_jobmanager_job_numberOfInProgressCheckpoints{job_name="j"}', values: '0x90'}
      - {series: 'flink_jobmanager_job_numberOfFailedCheckpoints{job_name="j"}', values: '0+1x90'}
      - {series: 'flink_jobmanager_job_lastCheckpointDuration{job_name="j"}', values: '900x90'}
      - {series: 'flink_jobmanager_job_numRestarts{job_name="j"}', values: '0x50 1x40'}
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 85m
        exp_samples: [{labels: '{}', value: 0}]
  - name: HoldfastNoLeader
    interval: 1m
    input_series:
      - {series: 'holdfast_leader{job="holdfast", instance="a"}', values: '1x5 0x30'}
      - {series: 'holdfast_leader{job="holdfast", instance="b"}', values: '0x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastNoLeader", alertstate="firing"}) or vector(0)', eval_time: 6m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastNoLeader", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastTwoLeaders
    interval: 1m
    input_series:
      - {series: 'holdfast_leader{job="holdfast", instance="a"}', values: '1x40'}
      - {series: 'holdfast_leader{job="holdfast", instance="b"}', values: '0x5 1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastTwoLeaders", alertstate="firing"}) or vector(0)', eval_time: 7m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastTwoLeaders", alertstate="firing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastDown
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast", instance="a"}', values: '1x5 0x30'}
      - {series: 'holdfast_leader{job="holdfast", instance="a"}', values: '1x5 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastDown", alertstate="firing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastDown", alertstate="firing"}) or vector(0)', eval_time: 12m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastLeadershipMoves
    interval: 1m
    input_series:
      - {series: 'holdfast_leader{job="holdfast", instance="a"}', values: '0 1 0 1 0 1 0 1 0 1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastLeadershipMoves", alertstate="firing"}) or vector(0)', eval_time: 5m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastLeadershipMoves", alertstate="firing"}) or vector(0)', eval_time: 12m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastStoreFails
    interval: 1m
    input_series:
      - {series: 'holdfast_store_calls_total{job="holdfast", store="s3", call="create", status="OK"}', values: '0+10x40'}
      - {series: 'holdfast_store_calls_total{job="holdfast", store="s3", call="create", status="UNAVAILABLE"}', values: '0x10 0+10x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastStoreFails", alertstate="firing"}) or vector(0)', eval_time: 10m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastStoreFails", alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastStoreSlow
    interval: 1m
    input_series:
      - {series: 'holdfast_store_call_seconds_bucket{job="holdfast", store="s3", call="create", le="1.0"}', values: '0+1x60'}
      - {series: 'holdfast_store_call_seconds_bucket{job="holdfast", store="s3", call="create", le="5.0"}', values: '0+10x60'}
      - {series: 'holdfast_store_call_seconds_bucket{job="holdfast", store="s3", call="create", le="+Inf"}', values: '0+10x60'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastStoreSlow", alertstate="firing"}) or vector(0)', eval_time: 5m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastStoreSlow", alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastStoreFull
    interval: 1m
    input_series:
      - {series: 'holdfast_answers_total{job="holdfast", status="FULL"}', values: '0x10 0+1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastStoreFull", alertstate="firing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastStoreFull", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastCorrupt
    interval: 1m
    input_series:
      - {series: 'holdfast_answers_total{job="holdfast", status="CORRUPT"}', values: '0x10 1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastCorrupt", alertstate="firing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastCorrupt", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastWritesUnsure
    interval: 1m
    input_series:
      - {series: 'holdfast_answers_total{job="holdfast", status="UNKNOWN"}', values: '0x10 0+10x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastWritesUnsure", alertstate="firing"}) or vector(0)', eval_time: 10m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastWritesUnsure", alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastLimitReached
    interval: 1m
    input_series:
      - {series: 'holdfast_answers_total{job="holdfast", status="LIMIT"}', values: '0x10 0+1x30'}
      - {series: 'holdfast_connections_refused_total{job="holdfast"}', values: '0x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastLimitReached", alertstate="firing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastLimitReached", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastStrangers
    interval: 1m
    input_series:
      - {series: 'holdfast_answers_total{job="holdfast", status="UNAUTHENTICATED"}', values: '0+120x60'}
      - {series: 'holdfast_handshakes_failed_total{job="holdfast"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastStrangers", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastStrangers", alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastStaleJobManager
    interval: 1m
    input_series:
      - {series: 'holdfast_answers_total{job="holdfast", status="FENCED"}', values: '0+60x60'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastStaleJobManager", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastStaleJobManager", alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastJobWithoutLeader
    interval: 1m
    input_series:
      - {series: 'holdfast_jobs_by_state{job="holdfast", instance="a", state="running"}', values: '4x20'}
      - {series: 'holdfast_jobs_by_state{job="holdfast", instance="a", state="no leader"}', values: '0x9 1x10'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastJobWithoutLeader", alertstate="firing"}) or vector(0)', eval_time: 11m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobWithoutLeader", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastJobFailed
    interval: 1m
    input_series:
      - {series: 'holdfast_job_alert{job="holdfast", instance="a", rule="job-failed", flink_namespace="n", flink_cluster="c", flink_job="j"}', values: '_x5 1x4 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastJobFailed", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobFailed", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobFailed", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 0}]}
  - name: HoldfastJobStartedEmpty
    interval: 1m
    input_series:
      - {series: 'holdfast_job_alert{job="holdfast", instance="a", rule="job-started-empty", flink_namespace="n", flink_cluster="c", flink_job="j"}', values: '_x5 1x4 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastJobStartedEmpty", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobStartedEmpty", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobStartedEmpty", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 0}]}
  - name: HoldfastCheckpointsFailing
    interval: 1m
    input_series:
      - {series: 'holdfast_job_alert{job="holdfast", instance="a", rule="checkpoint-failing", flink_namespace="n", flink_cluster="c", flink_job="j"}', values: '_x5 1x4 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastCheckpointsFailing", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastCheckpointsFailing", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="HoldfastCheckpointsFailing", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 0}]}
  - name: HoldfastProbesUnreachable
    interval: 1m
    input_series:
      - {series: 'holdfast_jobmanager_probes{job="holdfast", instance="a", state="reachable"}', values: '4x50'}
      - {series: 'holdfast_jobmanager_probes{job="holdfast", instance="a", state="unreachable"}', values: '0x50'}
      - {series: 'holdfast_jobmanager_probes{job="holdfast", instance="b", state="unreachable"}', values: '0x19 1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastProbesUnreachable", alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastProbesUnreachable", alertstate="firing"}) or vector(0)', eval_time: 35m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastJobNotRestorable
    interval: 1m
    input_series:
      - {series: 'holdfast_job_not_restorable{job="holdfast", instance="a", flink_namespace="n", flink_cluster="c", flink_job="j"}', values: '_x5 1x5 stale'}
      - {series: 'holdfast_job_not_restorable{job="holdfast", instance="b", flink_namespace="n", flink_cluster="c", flink_job="j"}', values: '_x12 1x5 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastJobNotRestorable", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobNotRestorable", alertstate="firing"}) or vector(0)', eval_time: 5m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobNotRestorable", alertstate="firing"}) or vector(0)', eval_time: 11m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="HoldfastJobNotRestorable", alertstate="firing"}) or vector(0)', eval_time: 21m, exp_samples: [{labels: '{}', value: 0}]}
  - name: HoldfastMirrorBehind
    interval: 1m
    input_series:
      - {series: 'holdfast_mirror_behind_jobs{job="holdfast"}', values: '0x5 2x10'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastMirrorBehind", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastMirrorBehind", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastTaskProcessFailing
    interval: 1m
    input_series:
      - {series: 'holdfast_task_process_failures_total{job="holdfast", kind="mirror"}', values: '0x5 1x20'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastTaskProcessFailing", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastTaskProcessFailing", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="HoldfastTaskProcessFailing", alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: 0}]}
  - name: HoldfastChecksOverdue
    interval: 1m
    input_series:
      - {series: 'holdfast_verify_overdue_jobs{job="holdfast"}', values: '1x120'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastChecksOverdue", alertstate="firing"}) or vector(0)', eval_time: 50m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastChecksOverdue", alertstate="firing"}) or vector(0)', eval_time: 70m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastCollectionFails
    interval: 1m
    input_series:
      - {series: 'holdfast_gc_failing_jobs{job="holdfast"}', values: '1x120'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastCollectionFails", alertstate="firing"}) or vector(0)', eval_time: 50m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastCollectionFails", alertstate="firing"}) or vector(0)', eval_time: 70m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastDiscardsPile
    interval: 1m
    input_series:
      - {series: 'holdfast_gc_discards{job="holdfast"}', values: '1001x120'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastDiscardsPile", alertstate="firing"}) or vector(0)', eval_time: 50m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastDiscardsPile", alertstate="firing"}) or vector(0)', eval_time: 70m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastQuota
    interval: 1m
    input_series:
      - {series: 'holdfast_quota_used{job="holdfast", flink_namespace="a", quota="state"}', values: '50x10 81x30'}
      - {series: 'holdfast_quota_limit{job="holdfast", flink_namespace="a", quota="state"}', values: '100x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastQuota", alertstate="firing"}) or vector(0)', eval_time: 14m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastQuota", alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastOrphan
    interval: 1m
    input_series:
      - {series: 'holdfast_orphans_clusters{job="holdfast", verdict="leftover-would-override"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastOrphan", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastOrphan", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastZombiePair
    interval: 1m
    input_series:
      - {series: 'holdfast_orphans_pairs{job="holdfast"}', values: '0x5 1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastZombiePair", alertstate="firing"}) or vector(0)', eval_time: 5m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastZombiePair", alertstate="firing"}) or vector(0)', eval_time: 10m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastBrokenPointer
    interval: 1m
    input_series:
      - {series: 'holdfast_orphans_clusters{job="holdfast", verdict="broken-pointer"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastBrokenPointer", alertstate="firing"}) or vector(0)', eval_time: 4m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastBrokenPointer", alertstate="firing"}) or vector(0)', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
  - name: HoldfastNotLooking
    interval: 1m
    input_series:
      - {series: 'holdfast_orphans_looked_seconds{job="holdfast"}', values: '60x120'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="HoldfastNotLooking", alertstate="firing"}) or vector(0)', eval_time: 50m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="HoldfastNotLooking", alertstate="firing"}) or vector(0)', eval_time: 70m, exp_samples: [{labels: '{}', value: 1}]}
  - name: FlinkNoCheckpoint
    interval: 1m
    input_series:
      - {series: 'flink_jobmanager_job_numberOfCompletedCheckpoints{job_name="j"}', values: '0+1x20 20x40'}
      - {series: 'flink_jobmanager_job_numberOfInProgressCheckpoints{job_name="j"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="FlinkNoCheckpoint", alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="FlinkNoCheckpoint", alertstate="firing"}) or vector(0)', eval_time: 40m, exp_samples: [{labels: '{}', value: 1}]}
  - name: FlinkCheckpointSlow
    interval: 1m
    input_series:
      - {series: 'flink_jobmanager_job_lastCheckpointDuration{job_name="j"}', values: '900x5 60001x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="FlinkCheckpointSlow", alertstate="firing"}) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="FlinkCheckpointSlow", alertstate="firing"}) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
  - name: FlinkCheckpointsFail
    interval: 1m
    input_series:
      - {series: 'flink_jobmanager_job_numberOfFailedCheckpoints{job_name="j"}', values: '0+1x40'}
      - {series: 'flink_jobmanager_job_numberOfCompletedCheckpoints{job_name="j"}', values: '7x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="FlinkCheckpointsFail", alertstate="firing"}) or vector(0)', eval_time: 1m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="FlinkCheckpointsFail", alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
  - name: FlinkRestarts
    interval: 1m
    input_series:
      - {series: 'flink_jobmanager_job_numRestarts{job_name="j"}', values: '0x10 0+1x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="FlinkRestarts", alertstate="firing"}) or vector(0)', eval_time: 11m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="FlinkRestarts", alertstate="firing"}) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}

# For promtool. In each test the job "bad" must raise that alert and no other, and the job
# "fine", which looks similar, none. Samples are a minute apart.
rule_files: [../helm/monitoring/alerts.yaml]
tests:
  - name: RingCacheNodeDown
    interval: 1m
    input_series:
      - {series: 'up{job="bad",instance="a"}', values: 1x5 0x30}
      - {series: 'ringcache_ready{job="bad",instance="a"}', values: 1x5 stale}
      - {series: 'up{job="fine",instance="a"}', values: 0+0x36}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheNodeDown",job="bad"}', value: 1}]

  - name: RingCacheNodeLost
    interval: 1m
    input_series:
      - {series: 'ringcache_members_lost_total{job="bad",instance="a"}', values: 0+0x25 1x10}
      - {series: 'ringcache_members_lost_total{job="fine",instance="a"}', values: 0+0x5 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheNodeLost",job="bad"}', value: 1}]

  - name: RingCacheNodeNotReady
    interval: 1m
    input_series:
      - {series: 'ringcache_ready{job="bad",instance="a"}', values: 0+0x30}
      - {series: 'ringcache_ready{job="fine",instance="a"}', values: 0+0x30}
      - {series: 'ringcache_changes_running{job="fine",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheNodeNotReady",job="bad"}', value: 1}]

  - name: RingCacheClusterSplit
    interval: 1m
    input_series:
      - {series: 'ringcache_members{job="bad",instance="a"}', values: 1x30}
      - {series: 'ringcache_ready{job="bad",instance="a"}', values: 1x30}
      - {series: 'redis_cluster_enabled{job="bad",instance="a"}', values: 1x30}
      - {series: 'ringcache_ready{job="bad",instance="b"}', values: 1x30}
      - {series: 'redis_cluster_enabled{job="bad",instance="b"}', values: 1x30}
      - {series: 'ringcache_members{job="fine",instance="a"}', values: 1x30}
      - {series: 'ringcache_ready{job="fine",instance="a"}', values: 1x30}
      - {series: 'redis_cluster_enabled{job="fine",instance="a"}', values: 1x30}
      - {series: 'ringcache_ready{job="fine",instance="b"}', values: _x25 0+0x5}
      - {series: 'redis_cluster_enabled{job="fine",instance="b"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheClusterSplit",job="bad"}', value: 1}]

  - name: RingCacheSlotsUnavailable
    interval: 1m
    input_series:
      - {series: 'ringcache_view_epoch{job="bad",instance="a"}', values: 7x30}
      - {series: 'ringcache_slots_opening{job="bad",instance="a"}', values: 512x30}
      - {series: 'redis_cluster_slots_pfail{job="fine",instance="a"}', values: 0+0x29 5461}
      - {series: 'ringcache_view_epoch{job="fine",instance="a"}', values: 1+1x30}
      - {series: 'ringcache_slots_opening{job="fine",instance="a"}', values: 512x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheSlotsUnavailable",job="bad"}', value: 1}]

  - name: RingCacheMissesDoubled
    interval: 1m
    input_series:
      - {series: 'ringcache_misses_total{job="bad",instance="a"}', values: 0+6000x24 162000+18000x6}
      - {series: 'ringcache_misses_total{job="fine",instance="a"}', values: 0+18000x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheMissesDoubled",job="bad"}', value: 1}]

  - name: RingCacheMemoryTooSmall
    interval: 1m
    input_series:
      - {series: 'ringcache_evicted_keys_total{job="bad",instance="a"}', values: 0+600x30}
      - {series: 'ringcache_hits_total{job="bad",instance="a"}', values: 0+700x30}
      - {series: 'ringcache_misses_total{job="bad",instance="a"}', values: 0+300x30}
      - {series: 'ringcache_evicted_keys_total{job="fine",instance="a"}', values: 0+600x30}
      - {series: 'ringcache_hits_total{job="fine",instance="a"}', values: 0+900x30}
      - {series: 'ringcache_misses_total{job="fine",instance="a"}', values: 0+100x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheMemoryTooSmall",job="bad"}', value: 1}]

  - name: RingCacheOutOfMemory
    interval: 1m
    input_series:
      - {series: 'ringcache_errors_total{job="bad",instance="a",code="OOM"}', values: 0+5x30}
      - {series: 'ringcache_errors_total{job="fine",instance="a",code="MOVED"}', values: 0+5x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheOutOfMemory",job="bad"}', value: 1}]

  - name: RingCacheValuesRefused
    interval: 1m
    input_series:
      - {series: 'ringcache_values_refused_total{job="bad",instance="a"}', values: 0+0x25 1x10}
      - {series: 'ringcache_values_refused_total{job="fine",instance="a"}', values: 7x25 0x10}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheValuesRefused",job="bad"}', value: 1}]

  - name: RingCacheTooManyClients
    interval: 1m
    input_series:
      - {series: 'ringcache_clients{job="bad",instance="a"}', values: 95x30}
      - {series: 'ringcache_clients_limit{job="bad",instance="a"}', values: 100x30}
      - {series: 'ringcache_clients{job="fine",instance="a"}', values: 85x30}
      - {series: 'ringcache_clients_limit{job="fine",instance="a"}', values: 100x30}
      - {series: 'ringcache_sessions_rejected_total{job="fine",instance="a"}', values: 3x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheTooManyClients",job="bad"}', value: 1}]

  - name: RingCacheSlowCommands
    interval: 1m
    input_series:
      - {series: 'ringcache_latency_p99_seconds{job="bad",instance="a"}', values: 0.05x30}
      - {series: 'ringcache_latency_p99_seconds{job="fine",instance="a"}', values: 0.001x27 0.05x3}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheSlowCommands",job="bad"}', value: 1}]

  - name: RingCacheHotKey
    interval: 1m
    input_series:
      - {series: 'ringcache_hot_key_top_share{job="bad",instance="a"}', values: 0.6x30}
      - {series: 'ringcache_hot_keys{job="bad",instance="a"}', values: 1x30}
      - {series: 'ringcache_hot_key_top_share{job="fine",instance="a"}', values: 0.02x30}
      - {series: 'ringcache_hot_keys{job="fine",instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheHotKey",job="bad"}', value: 1}]

  - name: RingCacheMoveStalled
    interval: 1m
    input_series:
      - {series: 'ringcache_handoff_windows{job="bad",instance="a"}', values: 9x30}
      - {series: 'ringcache_handoff_transferred_keys_total{job="bad",instance="a"}', values: 5x30}
      - {series: 'ringcache_handoff_windows{job="fine",instance="a"}', values: 9x30}
      - {series: 'ringcache_handoff_transferred_keys_total{job="fine",instance="a"}', values: 0+5x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheMoveStalled",job="bad"}', value: 1}]

  - name: RingCacheCopiesBehind
    interval: 1m
    input_series:
      - {series: 'ringcache_replica_missing_slots{job="bad",instance="a"}', values: 9x30}
      - {series: 'ringcache_replica_missing_slots{job="fine",instance="a"}', values: 0+0x25 9x5}
      - {series: 'ringcache_replica_lag_seconds{job="fine",instance="a"}', values: 0.01x22 8 0.01x7}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheCopiesBehind",job="bad"}', value: 1}]

  - name: RingCacheCopiesMissing
    interval: 1m
    input_series:
      - {series: 'ringcache_replica_copied_keys{job="bad",instance="full"}', values: 60+0x30}
      - {series: 'ringcache_replica_measured_keys{job="bad",instance="full"}', values: 100+0x30}
      - {series: 'ringcache_replica_copied_reads{job="bad",instance="full"}', values: 10+0x30}
      - {series: 'ringcache_replica_measured_reads{job="bad",instance="full"}', values: 100+0x30}
      - {series: 'ringcache_replica_copied_keys{job="bad",instance="unread"}', values: 0+0x30}
      - {series: 'ringcache_replica_measured_keys{job="bad",instance="unread"}', values: 100+0x30}
      - {series: 'ringcache_replica_copied_reads{job="bad",instance="unread"}', values: 0+0x30}
      - {series: 'ringcache_replica_measured_reads{job="bad",instance="unread"}', values: 0+0x30}
      - {series: 'ringcache_replica_copied_keys{job="fine",instance="hot"}', values: 20+0x30}
      - {series: 'ringcache_replica_measured_keys{job="fine",instance="hot"}', values: 100+0x30}
      - {series: 'ringcache_replica_copied_reads{job="fine",instance="hot"}', values: 95+0x30}
      - {series: 'ringcache_replica_measured_reads{job="fine",instance="hot"}', values: 100+0x30}
      - {series: 'ringcache_replica_copied_keys{job="fine",instance="none"}', values: 0+0x30}
      - {series: 'ringcache_replica_measured_keys{job="fine",instance="none"}', values: 0+0x30}
      - {series: 'ringcache_replica_copied_reads{job="fine",instance="none"}', values: 0+0x30}
      - {series: 'ringcache_replica_measured_reads{job="fine",instance="none"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheCopiesMissing",job="bad"}', value: 2}]

  - name: RingCacheNoReplica
    interval: 1m
    input_series:
      - {series: 'ringcache_complete_replicas{job="bad",instance="a"}', values: 1x20 0x10}
      - {series: 'ringcache_complete_replicas{job="fine",instance="a"}', values: 1x26 stale}
      - {series: 'ringcache_complete_replicas{job="fine",instance="taken over"}', values: _x27 0x4}
      # A replica that answers some reads evicts and misses as its primary does.
      - {series: 'redis_instance_info{job="fine",instance="b",role="slave"}', values: 1+0x30}
      - {series: 'ringcache_evicted_keys_total{job="fine",instance="b"}', values: 0+600x30}
      - {series: 'ringcache_hits_total{job="fine",instance="b"}', values: 0+1x30}
      - {series: 'ringcache_misses_total{job="fine",instance="b"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheNoReplica",job="bad"}', value: 1}]

  - name: RingCacheCertificateExpires
    interval: 1m
    input_series:
      - {series: 'ringcache_tls_expiry_timestamp_seconds{job="bad",instance="a"}', values: 500000x30}
      - {series: 'ringcache_tls_expiry_timestamp_seconds{job="fine",instance="a"}', values: 0+0x30}
      - {series: 'ringcache_tls_expiry_timestamp_seconds{job="fine",instance="b"}', values: 700000x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheCertificateExpires",job="bad"}', value: 1}]

  - name: RingCacheTwinUnheard
    interval: 1m
    input_series:
      - {series: 'ringcache_link_heard_seconds{job="bad",instance="a",link="west"}', values: 1x25 60+60x4}
      - {series: 'ringcache_link_heard_seconds{job="bad",instance="b",link="west"}', values: 1x25 60+60x4}
      - {series: 'ringcache_link_heard_seconds{job="fine",instance="a",link="west"}', values: 2x29 20}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheTwinUnheard",job="bad"}', value: 1}]

  - name: RingCacheServingExpired
    interval: 1m
    input_series:
      - {series: 'ringcache_protect_grace_since_timestamp_seconds{job="bad",instance="a"}', values: 0x25 1500x4}
      - {series: 'ringcache_protect_grace_since_timestamp_seconds{job="fine",instance="a"}', values: 0x29 1790}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheServingExpired",job="bad"}', value: 1}]

  - name: RingCacheOutageDeclared
    interval: 1m
    input_series:
      - {series: 'ringcache_protect_outage_until_timestamp_seconds{job="bad",instance="a"}', values: 0x25 2100x4}
      - {series: 'ringcache_protect_outage_until_timestamp_seconds{job="fine",instance="a"}', values: 0x29 1820}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RingCacheOutageDeclared",job="bad"}', value: 1}]

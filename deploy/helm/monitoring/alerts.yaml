# Alerts for ring-cache. They expect one Prometheus job per cluster, under any name, and a
# scrape at least every minute.
groups:
  - name: ringcache
    rules:
      - record: job:ringcache_misses:rate2m
        expr: sum by (job) (rate(ringcache_misses_total[2m]))

      - alert: RingCacheNodeDown
        expr: up == 0 and last_over_time(ringcache_ready[1d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
          description: "Run `ringcache top` against another node. If this one is out, read its log and start it again."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachenodedown

      - alert: RingCacheNodeLost
        expr: max by (job) (increase(ringcache_members_lost_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has lost a node without a handover"
          description: "`ringcache top` names the node and the cause. Watch the database while the lost keys are loaded again."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachenodelost

      - alert: RingCacheNodeNotReady
        expr: ringcache_ready == 0 unless ringcache_changes_running > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs but does not serve"
          description: "Its log says why. Check the seeds, the cluster secret and the gossip port."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachenodenotready

      - alert: RingCacheClusterSplit
        expr: |
          min by (job) (ringcache_members and ringcache_ready == 1)
          < count by (job) (redis_cluster_enabled == 1 and ringcache_ready == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.job }} do not all see each other"
          description: "Compare `ringcache cluster nodes` on several nodes, and restore the data and gossip ports between them."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcacheclustersplit

      - alert: RingCacheSlotsUnavailable
        expr: |
          max by (job) (redis_cluster_slots_pfail > 0
            or ringcache_slots_opening > 0 and changes(ringcache_view_epoch[2m]) == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Slots of {{ $labels.job }} wait for a node that does not answer"
          description: "`ringcache cluster status` names the node. Repair its network, or kill its process to free the slots."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcacheslotsunavailable

      - alert: RingCacheMissesDoubled
        expr: |
          job:ringcache_misses:rate2m > 50
          and job:ringcache_misses:rate2m > 2 * avg_over_time(job:ringcache_misses:rate2m[1h] offset 10m)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} misses more than twice as often as usual"
          description: "Check the database's load. `ringcache top` shows what came first, and `ringcache why KEY` explains one miss."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachemissesdoubled

      - alert: RingCacheMemoryTooSmall
        expr: |
          rate(ringcache_evicted_keys_total[5m]) > 1
          and rate(ringcache_hits_total[5m]) < 4 * rate(ringcache_misses_total[5m])
          unless on (job, instance) redis_instance_info{role="slave"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} evicts keys and hits less than 80% of its reads"
          description: "Raise max-memory, or add a node if the cluster is sharded. `ringcache cluster plan add` shows the effect."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachememorytoosmall

      - alert: RingCacheOutOfMemory
        expr: sum without (code) (rate(ringcache_errors_total{code="OOM"}[2m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes for lack of memory"
          description: "Raise the limit with `CONFIG SET maxmemory`, add a node if the cluster is sharded, or choose a policy that evicts."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcacheoutofmemory

      - alert: RingCacheValuesRefused
        expr: increase(ringcache_values_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses values above max-value"
          description: "`ringcache bigkeys` names the keys and their clients. Shrink the values or raise max-value."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachevaluesrefused

      - alert: RingCacheTooManyClients
        expr: |
          ringcache_clients / ringcache_clients_limit > 0.9
          or rate(ringcache_sessions_rejected_total[2m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections, or soon will"
          description: "Look for a leaking pool in `CLIENT LIST`, or raise max-clients."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachetoomanyclients

      - alert: RingCacheSlowCommands
        expr: ringcache_latency_p99_seconds > 0.025
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps taking over 25 ms for its slowest commands"
          description: "`SLOWLOG GET` names the commands and their clients. If they are simple ones, check for CPU throttling and swapping."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcacheslowcommands

      - alert: RingCacheHotKey
        expr: ringcache_hot_key_top_share > 0.25 and ringcache_hot_keys > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One key takes over a quarter of the requests to {{ $labels.instance }}"
          description: "`ringcache hotkeys` names the key and proposes a remedy."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachehotkey

      - alert: RingCacheMoveStalled
        expr: ringcache_handoff_windows > 0 and rate(ringcache_handoff_transferred_keys_total[2m]) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Keys have stopped moving to {{ $labels.instance }}"
          description: "Run `ringcache migrate watch`. If the move is paused, run `ringcache migrate resume`."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachemovestalled

      - alert: RingCacheCopiesBehind
        expr: ringcache_replica_missing_slots > 0 or max_over_time(ringcache_replica_lag_seconds[5m]) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A crash of {{ $labels.instance }} would lose keys in spite of replicas"
          description: "`INFO replication` names the member that is behind. Check its network and CPU, and postpone restarts."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachecopiesbehind

      - alert: RingCacheCopiesMissing
        expr: |
          (ringcache_replica_copied_reads / (ringcache_replica_measured_reads > 0)
            or ringcache_replica_copied_keys / (ringcache_replica_measured_keys > 0)) < 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of what {{ $labels.instance }} serves has a copy"
          description: "Set after-crash to keep, or full nodes keep no copies. If it is set, raise replica-memory or add memory."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachecopiesmissing

      - alert: RingCacheNoReplica
        expr: max by (job) (ringcache_complete_replicas) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The primary of {{ $labels.job }} has no complete replica, so its crash could lose all keys"
          description: "`ringcache top` shows each node's role. Start the missing node, or set replicas above 0. Postpone restarts."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachenoreplica

      - alert: RingCacheTwinUnheard
        expr: max by (job, link) (ringcache_link_heard_seconds) > 15
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Deletes from cluster {{ $labels.link }} are not arriving, so {{ $labels.job }} may serve old values"
          description: "`ringcache cluster link status` says why. Check the other cluster and the network between the two."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachetwinunheard

      - alert: RingCacheOutageDeclared
        expr: max by (job) (ringcache_protect_outage_until_timestamp_seconds > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A database outage is declared in {{ $labels.job }} until {{ $value | humanizeTimestamp }}"
          description: "Check the database. `ringcache protect` says who has declared it, and for which keys."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcacheoutagedeclared

      - alert: RingCacheServingExpired
        expr: min by (job) (ringcache_protect_grace_since_timestamp_seconds > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The database is slow or down, and {{ $labels.job }} has served expired values since {{ $value | humanizeTimestamp }}"
          description: "Check the database. `ringcache protect` says for which keys, and how old the values are."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcacheservingexpired

      - alert: RingCacheCertificateExpires
        expr: (ringcache_tls_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A TLS certificate of {{ $labels.instance }} expires within a week"
          description: "Replace the files. The node reads them within ten seconds, without a restart."
          runbook_url: https://github.com/ringcache/ringcache/blob/main/docs/reference/alerts.md#ringcachecertificateexpires

package info

import (
	"cmp"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/stats"
)

// sections are the parts of INFO. Each function below is the table of one. A row has
// the name in INFO, the value, and the metrics, if any. Constant rows stand for things
// that a node does not have, such as forks: Redis's tools expect the fields.
var sections = []struct {
	title     string
	byDefault bool
	fields    func(*stats.Node) []Field
}{
	{"Server", true, server},
	{"Clients", true, clients},
	{"Memory", true, Memory},
	{"Persistence", true, persistence},
	{"Stats", true, func(s *stats.Node) []Field { return append(activity(s), Refusals(s.Refusals)...) }},
	{"Replication", true, replication},
	{"CPU", true, cpu},
	{"Modules", true, func(*stats.Node) []Field { return nil }},
	{"Commandstats", false, Commands},
	{"Errorstats", true, ErrorCodes},
	{"Latencystats", false, latencies},
	{"Cluster", true, cluster},
	{"Intake", false, intake},
	{"Peers", false, peers},
	{"Links", false, links},
	{"Hotkeys", false, hotKeys},
	{"Protect", false, protect},
	{"Compress", false, compress},
	{"Keyspace", true, keyspace},
}

func server(s *stats.Node) []Field {
	up, mode := int64(s.Server.Uptime/time.Second), "cluster"
	if s.Server.Single {
		mode = "standalone"
	}
	return []Field{
		field("redis_version", s.Server.Version),
		field("redis_git_sha1", "00000000"),
		field("redis_git_dirty", 0),
		field("redis_build_id", "ringcache"),
		field("server_name", "ringcache"),
		field("ringcache_version", s.Server.Release),
		field("redis_mode", mode),
		field("os", runtime.GOOS+" "+runtime.GOARCH),
		field("arch_bits", 64),
		field("monotonic_clock", "go"),
		field("multiplexing_api", "go"),
		field("gcc_version", runtime.Version()),
		field("process_id", os.Getpid()).exporter("redis_process_id"),
		field("process_supervised", "no"),
		field("run_id", s.Server.ID),
		field("tcp_port", s.Server.Port),
		field("server_time_usec", s.Server.Time.UnixMicro()),
		field("uptime_in_seconds", up).exporter("redis_uptime_in_seconds").
			metric("ringcache_uptime_seconds", "Since the node was started."),
		field("uptime_in_days", up/86400),
		field("ringcache_tls_expiry_time", s.Sessions.CertExpiry).
			metric("ringcache_tls_expiry_timestamp_seconds", "When the first of the TLS certificates in use expires; 0 without TLS."),
		counter("ringcache_log_lines_dropped", s.Server.LogLinesDropped).
			metric("ringcache_log_lines_dropped_total", "Lines that were dropped because the log was blocked or failed."),
		field("hz", 10).exporter("redis_hz"),
		field("configured_hz", 10).exporter("redis_configured_hz"),
		field("lru_clock", s.Server.Time.Unix()&(1<<24-1)),
		field("executable", "ringcache"),
		field("config_file", s.Server.ConfigFile),
		field("io_threads_active", 0).exporter("redis_io_threads_active"),
		field("availability_zone", s.Server.Zone),
	}
}

func clients(s *stats.Node) []Field {
	return []Field{
		field("connected_clients", s.Sessions.Connected).exporter("redis_connected_clients").
			metric("ringcache_clients", "Client sessions that are open."),
		field("cluster_connections", s.Sessions.Peers).exporter("redis_cluster_connections").
			metric("ringcache_peer_sessions", "Sessions of other nodes that are open."),
		field("maxclients", s.Clients.Limit).exporter("redis_max_clients").
			metric("ringcache_clients_limit", "Greatest number of client sessions."),
		field("ringcache_buffer_bytes", s.Sessions.BufferBytes).
			metric("ringcache_buffer_bytes", "Buffers of all sessions beyond their allowance."),
		field("ringcache_buffer_limit", s.Sessions.BufferLimit).metric("ringcache_buffer_limit_bytes", "buffer-limit."),
		counter("ringcache_values_refused", s.Keys.Refused).
			metric("ringcache_values_refused_total", "Writes refused because the value is above max-value. The log names key, size and client."),
		counter("ringcache_values_large", s.Keys.Large).
			metric("ringcache_values_large_total", "Values above 256 KiB that were accepted, replicas included. They delay other requests; `ringcache bigkeys` names them."),
		counter("ringcache_buffer_refusals", s.Sessions.BufferRefusals).
			metric("ringcache_buffer_refusals_total", "Commands and replies that were dropped, and sessions that were closed, for want of buffers."),
		field("client_recent_max_input_buffer", s.Sessions.RecentInput).exporter("redis_client_recent_max_input_buffer_bytes"),
		field("client_recent_max_output_buffer", s.Sessions.RecentOutput).exporter("redis_client_recent_max_output_buffer_bytes"),
		field("blocked_clients", s.Sessions.Waiting+s.Clients.Waiting).exporter("redis_blocked_clients"),
		field("tracking_clients", s.Clients.Tracking).exporter("redis_tracking_clients"),
		field("watching_clients", s.Clients.Watching).exporter("redis_watching_clients"),
		field("pubsub_clients", s.Sessions.Listening).exporter("redis_pubsub_clients"),
		field("clients_in_timeout_table", 0).exporter("redis_clients_in_timeout_table"),
		field("total_watched_keys", s.Clients.WatchedKeys).exporter("redis_total_watched_keys"),
		field("total_blocking_keys", 0).exporter("redis_total_blocking_keys"),
		field("total_blocking_keys_on_nokey", 0).exporter("redis_total_blocking_keys_on_nokey"),
	}
}

// Memory is the section of that name.
func Memory(s *stats.Node) []Field {
	m, a := &s.Memory, allocatorOf(&s.Memory)
	return slices.Concat([]Field{
		field("used_memory", m.Used).exporter("redis_memory_used_bytes").
			metric("ringcache_memory_used_bytes", "What counts against max-memory."),
		field("used_memory_human", Human(m.Used)),
		field("used_memory_rss", m.Resident).exporter("redis_memory_used_rss_bytes").
			metric("ringcache_memory_resident_bytes", "Resident memory of the process."),
		field("used_memory_rss_human", Human(m.Resident)),
		field("used_memory_peak", m.Peak).exporter("redis_memory_used_peak_bytes"),
		field("used_memory_peak_human", Human(m.Peak)),
		field("used_memory_peak_perc", percent(m.Used, m.Peak)),
		field("used_memory_overhead", m.Used-a.dataset).exporter("redis_memory_used_overhead_bytes"),
		field("used_memory_startup", 0).exporter("redis_memory_used_startup_bytes"),
		field("used_memory_dataset", a.dataset).exporter("redis_memory_used_dataset_bytes"),
		field("used_memory_dataset_perc", percent(a.dataset, m.Used)),
		field("allocator_allocated", a.allocated).exporter("redis_allocator_allocated_bytes"),
		field("allocator_active", a.active).exporter("redis_allocator_active_bytes"),
		field("allocator_resident", a.resident).exporter("redis_allocator_resident_bytes"),
		field("total_system_memory", m.System).exporter("redis_total_system_memory_bytes"),
		field("total_system_memory_human", Human(m.System)),
		field("used_memory_lua", 0).exporter("redis_memory_used_lua_bytes"),
		field("used_memory_lua_human", Human(0)),
		field("used_memory_scripts_eval", m.ScriptBytes).exporter("redis_memory_used_scripts_eval_bytes"),
		field("number_of_cached_scripts", m.Scripts).exporter("redis_number_of_cached_scripts"),
		field("number_of_functions", 0).exporter("redis_number_of_functions"),
		field("number_of_libraries", 0).exporter("redis_number_of_libraries"),
		field("used_memory_functions", 0).exporter("redis_memory_used_functions_bytes"),
		field("used_memory_scripts", m.ScriptBytes).exporter("redis_memory_used_scripts_bytes"),
		field("used_memory_scripts_human", Human(m.ScriptBytes)),
		field("maxmemory", m.Limit).exporter("redis_memory_max_bytes").metric("ringcache_memory_limit_bytes", "max-memory."),
		field("maxmemory_human", Human(m.Limit)),
		field("maxmemory_policy", m.RedisPolicy),
		field("ringcache_policy", m.Policy),
		field("ringcache_small_queue_percent", m.SmallQueuePercent).times(0.01).
			metric("ringcache_small_queue_ratio", "Share of memory of the small queue of the policy s3fifo."),
	}, classes(m.Classes), keyClasses(m.KeyClasses), []Field{
		field("allocator_frag_ratio", decimal{ratio(a.active, a.allocated), 2}).exporter("redis_allocator_frag_ratio"),
		field("allocator_frag_bytes", a.active-a.allocated).exporter("redis_allocator_frag_bytes"),
		field("allocator_rss_ratio", decimal{ratio(a.resident, a.active), 2}).exporter("redis_allocator_rss_ratio"),
		field("allocator_rss_bytes", a.resident-a.active).exporter("redis_allocator_rss_bytes"),
		field("rss_overhead_ratio", decimal{ratio(m.Resident, a.resident), 2}),
		field("rss_overhead_bytes", m.Resident-a.resident),
		field("mem_fragmentation_ratio", decimal{a.fragmentation, 2}).exporter("redis_mem_fragmentation_ratio"),
		field("mem_fragmentation_bytes", a.fragmented).exporter("redis_mem_fragmentation_bytes"),
		field("mem_not_counted_for_evict", 0).exporter("redis_mem_not_counted_for_eviction_bytes"),
		field("mem_replication_backlog", 0).exporter("redis_mem_replication_backlog_bytes"),
		field("mem_total_replication_buffers", 0).exporter("redis_mem_total_replication_buffers_bytes"),
		field("mem_clients_slaves", 0).exporter("redis_mem_clients_slaves"),
		field("mem_clients_normal", s.Sessions.BufferBytes).exporter("redis_mem_clients_normal"),
		field("mem_cluster_links", 0).exporter("redis_mem_cluster_links_bytes"),
		field("mem_aof_buffer", 0).exporter("redis_mem_aof_buffer_bytes"),
		field("mem_allocator", "arena"),
		field("active_defrag_running", 0).exporter("redis_active_defrag_running"),
		field("lazyfree_pending_objects", 0).exporter("redis_lazyfree_pending_objects"),
		field("lazyfreed_objects", 0).exporter("redis_lazyfreed_objects"),
	}, arena(m, s.Keys.Replicas), booked(m))
}

func booked(m *stats.Memory) (fields []Field) {
	for _, b := range m.Booked {
		fields = append(fields, field("ringcache_booked_"+b.Purpose+"_bytes", b.Bytes))
	}
	return fields
}

func arena(m *stats.Memory, replicaKeys int64) []Field {
	return []Field{
		field("ringcache_arena_bytes", m.Arena).metric("ringcache_memory_arena_bytes", "Arena of the entries."),
		field("ringcache_live_bytes", m.Live).
			metric("ringcache_memory_live_bytes", "Of the arena: entries, with what they need beside key and value."),
		field("ringcache_dead_bytes", m.Dead).
			metric("ringcache_memory_dead_bytes", "Of the arena: places of entries that are gone, to be used again."),
		field("ringcache_unfilled_bytes", m.Unfilled).metric("ringcache_memory_unfilled_bytes", "Of the arena: not filled yet."),
		field("ringcache_index_bytes", m.Index).metric("ringcache_memory_index_bytes", "Index of the entries."),
		field("ringcache_ghost_bytes", m.Ghosts).
			metric("ringcache_memory_ghost_bytes", "Memory of keys that were evicted, for the policy."),
		field("ringcache_slack_bytes", m.Slack),
		field("ringcache_window_bytes", m.Windows),
		field("ringcache_feed_bytes", m.Feeds),
		field("ringcache_replica_keys", replicaKeys),
		field("ringcache_replica_bytes", m.Replicas),
		field("ringcache_outside_bytes", m.Outside),
		field("ringcache_runtime_bytes", m.Runtime).metric("ringcache_memory_runtime_bytes", "What the Go runtime holds."),
	}
}

func persistence(s *stats.Node) []Field {
	// Whoever watches a single Redis reads here what a crash would lose. A running node has nothing on disk.
	var unsaved int64
	if s.Server.Single {
		unsaved = s.Keys.Served
	}

	return []Field{
		field("loading", 0).exporter("redis_loading_dump_file"),
		field("async_loading", 0).exporter("redis_async_loading"),
		field("rdb_changes_since_last_save", unsaved).exporter("redis_rdb_changes_since_last_save"),
		field("rdb_bgsave_in_progress", 0).exporter("redis_rdb_bgsave_in_progress"),
		field("rdb_last_save_time", 0).exporter("redis_rdb_last_save_timestamp_seconds"),
		field("rdb_saves", 0).exporter("redis_rdb_saves_total"),
		field("rdb_last_cow_size", 0).exporter("redis_rdb_last_cow_size_bytes"),
		field("rdb_last_load_keys_expired", 0).exporter("redis_rdb_last_load_expired_keys"),
		field("rdb_last_load_keys_loaded", 0).exporter("redis_rdb_last_load_loaded_keys"),
		field("rdb_last_bgsave_status", statusOK{}).exporter("redis_rdb_last_bgsave_status"),
		field("rdb_last_bgsave_time_sec", -1).exporter("redis_rdb_last_bgsave_duration_sec"),
		field("rdb_current_bgsave_time_sec", -1).exporter("redis_rdb_current_bgsave_duration_sec"),
		field("aof_enabled", 0).exporter("redis_aof_enabled"),
		field("aof_rewrite_in_progress", 0).exporter("redis_aof_rewrite_in_progress"),
		field("aof_rewrite_scheduled", 0).exporter("redis_aof_rewrite_scheduled"),
		field("aof_last_rewrite_time_sec", -1).exporter("redis_aof_last_rewrite_duration_sec"),
		field("aof_current_rewrite_time_sec", -1).exporter("redis_aof_current_rewrite_duration_sec"),
		field("aof_last_bgrewrite_status", statusOK{}).exporter("redis_aof_last_bgrewrite_status"),
		field("aof_last_write_status", statusOK{}).exporter("redis_aof_last_write_status"),
		field("aof_last_cow_size", 0).exporter("redis_aof_last_cow_size_bytes"),
		field("module_fork_in_progress", 0).exporter("redis_module_fork_in_progress"),
		field("module_fork_last_cow_size", 0).exporter("redis_module_fork_last_cow_size"),
	}
}

func activity(s *stats.Node) []Field {
	return slices.Concat(traffic(s), []Field{
		counter("expired_keys", s.Keys.Expired).exporter("redis_expired_keys_total").
			metric("ringcache_expired_keys_total", "Keys whose TTL has run out."),
		field("expired_stale_perc", decimal{100 * s.Keys.ExpiredShare, 2}).exporter("redis_expired_stale_percentage"),
		field("ringcache_keys", s.Keys.Served), // of all databases
		field("ringcache_keys_with_ttl", s.Keys.WithTTL),
		counter("evicted_keys", s.Keys.Evicted).exporter("redis_evicted_keys_total").
			metric("ringcache_evicted_keys_total", "Keys that left because memory was needed."),
		counter("ringcache_policy_faults", s.OwnCode.PolicyFaults).
			metric("ringcache_policy_faults_total", "Panics of the program's own eviction policy."),
		counter("evicted_clients", 0).exporter("redis_evicted_clients_total"),
		counter("total_eviction_exceeded_time", 0).exporter("redis_eviction_exceeded_time_ms_total"),
		field("current_eviction_exceeded_time", 0).exporter("redis_current_eviction_exceeded_time_ms"),
		counter("keyspace_hits", s.Keys.Hits).exporter("redis_keyspace_hits_total").
			metric("ringcache_hits_total", "Reads of a key that was there."),
		counter("keyspace_misses", s.Keys.Misses).exporter("redis_keyspace_misses_total").
			metric("ringcache_misses_total", "Reads of a key that was not there."),
		field("pubsub_channels", s.Sessions.Channels).exporter("redis_pubsub_channels"),
		field("pubsub_patterns", s.Sessions.Patterns).exporter("redis_pubsub_patterns"),
		field("pubsubshard_channels", s.Sessions.ShardChannels).exporter("redis_pubsubshard_channels"),
		field("ringcache_pubsub_sent", s.Clients.MessagesSent),
		field("ringcache_pubsub_dropped", s.Clients.MessagesDropped),
		field("latest_fork_usec", 0).times(1e-6).exporter("redis_latest_fork_seconds"),
		field("total_forks", 0),
		field("migrate_cached_sockets", 0).exporter("redis_migrate_cached_sockets_total"),
		field("slave_expires_tracked_keys", 0).exporter("redis_slave_expires_tracked_keys"),
		field("active_defrag_hits", 0).exporter("redis_defrag_hits"),
		field("active_defrag_misses", 0).exporter("redis_defrag_misses"),
		field("active_defrag_key_hits", 0).exporter("redis_defrag_key_hits"),
		field("active_defrag_key_misses", 0).exporter("redis_defrag_key_misses"),
		field("tracking_total_keys", s.Clients.TrackedKeys).exporter("redis_tracking_total_keys"),
		field("tracking_total_items", s.Clients.TrackedItems).exporter("redis_tracking_total_items"),
		field("tracking_total_prefixes", s.Clients.TrackedPrefixes).exporter("redis_tracking_total_prefixes"),
		counter("unexpected_error_replies", 0).exporter("redis_unexpected_error_replies"),
		counter("total_error_replies", sum(s.Errors)).exporter("redis_total_error_replies").
			metric("ringcache_error_replies_total", "Replies that are errors."),
		counter("dump_payload_sanitizations", 0).exporter("redis_dump_payload_sanitizations"),
		counter("total_reads_processed", s.Sessions.Reads).exporter("redis_total_reads_processed"),
		counter("total_writes_processed", s.Sessions.Writes).exporter("redis_total_writes_processed"),
		counter("io_threaded_reads_processed", 0).exporter("redis_io_threaded_reads_processed"),
		counter("io_threaded_writes_processed", 0).exporter("redis_io_threaded_writes_processed"),
		counter("client_query_buffer_limit_disconnections", 0).exporter("redis_client_query_buffer_limit_disconnections_total"),
		counter("client_output_buffer_limit_disconnections", s.Sessions.OutputLimit).exporter("redis_client_output_buffer_limit_disconnections_total"),
		counter("acl_access_denied_auth", s.Sessions.DeniedAuth).exporter("redis_acl_access_denied_auth_total"),
		counter("acl_access_denied_cmd", s.Sessions.DeniedCommand).exporter("redis_acl_access_denied_cmd_total"),
		counter("acl_access_denied_key", s.Sessions.DeniedKey).exporter("redis_acl_access_denied_key_total"),
		counter("acl_access_denied_channel", s.Sessions.DeniedChannel).exporter("redis_acl_access_denied_channel_total"),
		counter("reply_buffer_shrinks", 0).exporter("redis_reply_buffer_shrinks_total"),
		counter("reply_buffer_expands", 0).exporter("redis_reply_buffer_expands_total"),
	})
}

func traffic(s *stats.Node) []Field {
	return []Field{
		counter("total_connections_received", s.Sessions.Total).exporter("redis_connections_received_total").
			metric("ringcache_sessions_total", "Sessions that were accepted."),
		counter("total_commands_processed", s.Sessions.Commands).exporter("redis_commands_processed_total").
			metric("ringcache_commands_processed_total", "Commands of clients and peers."),
		field("instantaneous_ops_per_sec", int64(s.Sessions.CommandsPerSec)),
		counter("total_net_input_bytes", s.Sessions.NetIn).exporter("redis_net_input_bytes_total").
			metric("ringcache_received_bytes_total", "Bytes read from sessions."),
		counter("total_net_output_bytes", s.Sessions.NetOut).exporter("redis_net_output_bytes_total").
			metric("ringcache_sent_bytes_total", "Bytes written to sessions."),
		field("instantaneous_input_kbps", decimal{s.Sessions.NetInPerSec / 1024, 2}),
		field("instantaneous_output_kbps", decimal{s.Sessions.NetOutPerSec / 1024, 2}),
		counter("total_net_repl_input_bytes", 0).exporter("redis_net_repl_input_bytes_total"),
		counter("total_net_repl_output_bytes", 0).exporter("redis_net_repl_output_bytes_total"),
		counter("rejected_connections", s.Sessions.Rejected).exporter("redis_rejected_connections_total").
			metric("ringcache_sessions_rejected_total", "Connections that were refused: limits, protected mode."),
		field("sync_full", s.Replication.FullSyncs).exporter("redis_replica_resyncs_full"),
		field("sync_partial_ok", s.Replication.PartialSyncs).exporter("redis_replica_partial_resync_accepted"),
		field("sync_partial_err", 0).exporter("redis_replica_partial_resync_denied"),
	}
}

func replication(s *stats.Node) []Field {
	r := &s.Replication
	each, all := targets(r.Targets)
	role, replicas, peers := roleOf(s)
	each = append(each, peers...)
	return append([]Field{
		field("role", role),
		field("connected_slaves", replicas).exporter("redis_connected_slaves"),
		field("master_failover_state", "no-failover"),
		field("master_replid", s.Server.ID),
		field("master_replid2", strings.Repeat("0", 40)),
		field("master_repl_offset", 0).exporter("redis_master_repl_offset"),
		field("second_repl_offset", -1).exporter("redis_second_repl_offset"),
		field("repl_backlog_active", 0).exporter("redis_repl_backlog_is_active"),
		field("repl_backlog_size", 1<<20).exporter("redis_replication_backlog_bytes"),
		field("repl_backlog_first_byte_offset", 0).exporter("redis_repl_backlog_first_byte_offset"),
		field("repl_backlog_histlen", 0).exporter("redis_repl_backlog_history_bytes"),
		field("ringcache_replicas", r.Replicas),
		field("ringcache_replica_targets", len(r.Targets)),
		field("ringcache_replica_lag_keys", all.LagKeys),
		field("ringcache_replica_lag_ms", all.Lag.Milliseconds()),
		field("ringcache_replica_slots", all.Slots),
		field("ringcache_replica_slots_complete", all.Complete),
		field("ringcache_replica_sent", all.Sent),
		counter("ringcache_replica_resyncs", r.Resyncs).
			metric("ringcache_replica_resyncs_total", "Slots whose replicas had to begin anew."),
		counter("ringcache_replica_lost", r.Lost).
			metric("ringcache_replica_overflowed_changes_total", "Changes that overflowed a replica's queue. Their keys are refilled."),
		field("ringcache_replica_refill_keys", r.RefillKeys).
			metric("ringcache_replica_refill_keys", "Keys of this node that the running refills of its replicas have to go through."),
		field("ringcache_replica_refill_left_keys", r.RefillLeftKeys).
			metric("ringcache_replica_refill_left_keys", "Of those, the keys that are still to come."),
		field("ringcache_replica_refill_left_seconds", decimal{r.RefillLeft.Seconds(), 1}).
			metric("ringcache_replica_refill_left_seconds", "How long the refills will take at their pace so far; 0 if that is not known."),
		field("ringcache_replica_copied_keys", r.CopiedKeys).
			metric("ringcache_replica_copied_keys", "Of the measured keys, those that have a replica at the node that would take over."),
		field("ringcache_replica_measured_keys", r.MeasuredKeys).
			metric("ringcache_replica_measured_keys", "Keys of this node for which it is known whether they have a replica."),
		field("ringcache_replica_copied_reads", r.CopiedReads).
			metric("ringcache_replica_copied_reads", "Of the measured reads, those whose key has a replica."),
		field("ringcache_replica_measured_reads", r.MeasuredReads).
			metric("ringcache_replica_measured_reads", "Recent hits for which it is known whether their key has a replica; estimated from a sample."),
		field("ringcache_replica_held_slots", r.HeldSlots),
		field("ringcache_replica_stored", r.Stored),
		field("ringcache_replica_refused", r.Refused),
		field("ringcache_replica_gaps", r.Gaps),
		field("ringcache_replica_reads", r.Reads),
		field("ringcache_replica_takeovers", r.Takeovers),
		field("ringcache_handoff_kept_slots", r.KeptSlots),
	}, each...)
}

func cpu(s *stats.Node) []Field {
	return []Field{
		counter("used_cpu_sys", decimal{s.Server.SystemCPU.Seconds(), 6}).exporter("redis_cpu_sys_seconds_total"),
		counter("used_cpu_user", decimal{s.Server.UserCPU.Seconds(), 6}).exporter("redis_cpu_user_seconds_total"),
		counter("used_cpu_sys_children", decimal{0, 6}).exporter("redis_cpu_sys_children_seconds_total"),
		counter("used_cpu_user_children", decimal{0, 6}).exporter("redis_cpu_user_children_seconds_total"),
	}
}

func cluster(s *stats.Node) []Field {
	m, h, enabled := &s.Member, &s.Handoff, 1
	if s.Server.Single {
		enabled = 0
	}
	unsharded := 0
	if s.Server.Unsharded {
		unsharded = 1
	}
	return slices.Concat([]Field{
		field("cluster_enabled", enabled).exporter("redis_cluster_enabled"),
		field("ringcache_state", m.State),
		field("ringcache_presence", m.Presence),
		field("ringcache_slots_opening", m.SlotsOpening).
			metric("ringcache_slots_opening", "Slots that the node owns and does not serve yet."),
		field("ringcache_slots_releasing", m.SlotsReleasing).
			metric("ringcache_slots_releasing", "Slots that the node still serves for their next owner."),
		field("ringcache_handoff_windows", h.ImportingSlots).
			metric("ringcache_handoff_windows", "Slots that may still take keys from their previous owners."),
		field("ringcache_handoff_ceded_slots", h.ExportedSlots).
			metric("ringcache_handoff_ceded_slots", "Slots whose content is kept for their next owners."),
		counter("ringcache_handoff_pulled_keys", h.PulledKeys).
			metric("ringcache_handoff_pulled_keys_total", "Keys taken from previous owners because a request needed them."),
		counter("ringcache_handoff_pull_misses", h.PullMisses).
			metric("ringcache_handoff_pull_misses_total", "Keys that a request needed and the previous owner did not have."),
		field("ringcache_handoff_pull_share", decimal{h.PullShare, 4}),
		counter("ringcache_handoff_pull_timeouts", h.PullTimeouts).
			metric("ringcache_handoff_pull_timeouts_total", "Requests that waited for a previous owner in vain."),
		counter("ringcache_handoff_pull_failures", h.PullFailures).
			metric("ringcache_handoff_pull_failures_total", "Calls of previous owners that failed."),
		counter("ringcache_handoff_transferred_keys", h.TransferredKeys).
			metric("ringcache_handoff_transferred_keys_total", "Keys taken from previous owners in the background."),
		counter("ringcache_handoff_transferred_bytes", h.TransferredBytes).
			metric("ringcache_handoff_transferred_bytes_total", "Their keys and values."),
		counter("ringcache_handoff_refused_keys", h.Dropped["no_room"]).
			metric("ringcache_handoff_refused_keys_total", "Keys taken from previous owners that did not fit."),
		counter("ringcache_handoff_given_keys", h.GivenKeys).
			metric("ringcache_handoff_given_keys_total", "Keys handed over to next owners."),
		counter("ringcache_handoff_given_bytes", h.GivenBytes).metric("ringcache_handoff_given_bytes_total", "Their keys and values."),
		counter("ringcache_return_kept_slots", h.ReturnKeptSlots).
			metric("ringcache_return_kept_slots_total", "Slots that kept what the node had before it was away."),
		counter("ringcache_return_dropped_slots", h.ReturnDroppedSlots).
			metric("ringcache_return_dropped_slots_total", "Slots that lost it because nobody had a complete list of their changes."),
		field("ringcache_fading_slots", h.FadingSlots).
			metric("ringcache_fading_slots", "Slots with entries that may be out of date and go within ten minutes."),
		field("ringcache_withheld_slots", h.WithheldSlots).
			metric("ringcache_withheld_slots", "Slots with entries from a warm file that are not served until it is verified."),
		field("ringcache_feature_level", 8), // without it, a proxy of 0.3.0 loads scripts into the nodes itself
		field("ringcache_changelog_keys", h.ChangeLogKeys).
			metric("ringcache_changelog_keys", "Changed keys that are listed for a node that may come back."),
		field("ringcache_changelog_max_keys", h.ChangeLogLimit).
			metric("ringcache_changelog_max_keys", "Changed keys that can be listed."),
		counter("ringcache_dropped_keys_changed_elsewhere", h.Dropped["changed_elsewhere"]).
			metric("ringcache_dropped_keys_changed_elsewhere_total", "Entries dropped because their keys were changed on another node while the two were apart."),
		counter("ringcache_dropped_keys_faded", h.Dropped["faded"]).
			metric("ringcache_dropped_keys_faded_total", "Entries removed gradually because they may be stale after a crash or a partition."),
		counter("ringcache_dropped_keys_unverified", h.Dropped["unverified"]).
			metric("ringcache_dropped_keys_unverified_total", "Entries dropped because another node changed their slots and has no complete list of the keys."),
		counter("ringcache_dropped_keys_not_handed_over", h.Dropped["not_handed_over"]).
			metric("ringcache_dropped_keys_not_handed_over_total", "Entries that the next owner of their slots did not take."),
		counter("ringcache_dropped_keys_no_room", h.Dropped["no_room"]).
			metric("ringcache_dropped_keys_no_room_total", "Entries from another node that were too large or found no memory."),
		counter("ringcache_dropped_keys_foreign_file", h.Dropped["foreign_file"]).
			metric("ringcache_dropped_keys_foreign_file_total", "Entries of a warm file that belongs to another node or cluster."),
		field("ringcache_hits_per_second", decimal{m.HitsPerSec, 2}),
		field("ringcache_misses_per_second", decimal{m.MissesPerSec, 2}),
		field("ringcache_pins", m.Pins).metric("ringcache_pins", "Slots that are pinned."),
		field("ringcache_unsharded", unsharded),
		field("ringcache_changes", len(m.Changes)).
			metric("ringcache_changes_running", "Changes that run at this node: slots and keys on their way, as RING CHANGES lists them."),
	}, changes(m.Changes), condition(s))
}

func condition(s *stats.Node) []Field {
	m := &s.Member
	return []Field{
		field("ringcache_view_looks", m.Rechecks),
		field("ringcache_view_losses", m.RechecksFailed),
		field("ringcache_degraded", cmp.Or(m.Degraded, "no")),
		field("ringcache_degraded_peers", degraded(s.Peers)),
		counter("ringcache_members_lost", m.MembersLost).metric("ringcache_members_lost_total", "Nodes that this node has declared dead."),
		field("ringcache_latency_p99_usec", decimal{Micros(m.P99), 3}).times(1e-6).
			metric("ringcache_latency_p99_seconds", "99th percentile of the time that commands took, in the worst of the last ten seconds."),
		counter("ringcache_placement_faults", s.OwnCode.PlacementFaults).
			metric("ringcache_placement_faults_total", "Panics of the program's own placement."),
		field("ringcache_placement_fallback_slots", s.OwnCode.FallbackSlots).
			metric("ringcache_placement_fallback_slots", "Slots that follow the default ring, because the program's own placement gives them no owner."),
	}
}

// ClusterInfo is the table of CLUSTER INFO. The state is always ok: each part of a
// split cluster keeps serving all slots.
func ClusterInfo(c stats.Cluster) []Field {
	return []Field{
		field("cluster_state", statusOK{}).exporter("redis_cluster_state"),
		field("cluster_slots_assigned", ring.Slots).exporter("redis_cluster_slots_assigned"),
		field("cluster_slots_ok", ring.Slots-c.SuspectSlots).exporter("redis_cluster_slots_ok"),
		field("cluster_slots_pfail", c.SuspectSlots).exporter("redis_cluster_slots_pfail"),
		field("cluster_slots_fail", 0).exporter("redis_cluster_slots_fail"),
		field("cluster_known_nodes", c.Members).exporter("redis_cluster_known_nodes").
			metric("ringcache_members", "Nodes of the cluster as this node sees it."),
		field("cluster_size", max(c.Owners, 1)).exporter("redis_cluster_size").metric("ringcache_owners", "Nodes that own slots."),
		field("cluster_current_epoch", c.Epoch).exporter("redis_cluster_current_epoch").
			metric("ringcache_view_epoch", "Epoch of the View."),
		field("cluster_my_epoch", c.OwnEpoch).exporter("redis_cluster_my_epoch"),
		field("total_cluster_links_buffer_limit_exceeded", 0),
		field("ringcache_view", c.View),
		field("cluster_stats_messages_sent", c.GossipSent).exporter("redis_cluster_messages_sent_total"),
		field("cluster_stats_messages_received", c.GossipReceived).exporter("redis_cluster_messages_received_total"),
	}
}

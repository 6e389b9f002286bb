package adminhttp

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/stats"
)

const (
	gauge   = prometheus.GaugeValue
	counter = prometheus.CounterValue
)

// collector makes the metrics from one snapshot of the node per scrape.
type collector struct{ s *Server }

// Describe describes nothing: which metrics there are depends on the node.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	src := c.s.source.Load()
	if p := c.s.proxy.Load(); p != nil {
		collectProxy(*p, ch)
		if src == nil {
			return
		}
	}
	all := health(src != nil, c.s.ready() == nil)
	if src != nil {
		s := (*src).Stats()
		all = append(all, families(&s)...)
	}
	for _, f := range all {
		desc := prometheus.NewDesc(f.name, cmp.Or(f.help, "As redis_exporter."), f.labels, nil)
		for _, s := range f.samples {
			if s.quantiles != nil {
				ch <- prometheus.MustNewConstSummary(desc, s.count, s.value, s.quantiles, s.labels...)
			} else {
				ch <- prometheus.MustNewConstMetric(desc, f.kind, s.value, s.labels...)
			}
		}
	}
}

// family is a metric with all its samples.
type family struct {
	name string
	kind prometheus.ValueType
	help string
	series
}

type series struct {
	labels  []string // names
	samples []sample
}

type sample struct {
	labels    []string // values
	value     float64  // of a summary, its sum
	count     uint64   // of a summary
	quantiles map[float64]float64
}

// health are the metrics that exist while the node is still starting.
func health(up, ready bool) []family {
	number := map[bool]int{true: 1}
	return []family{
		{"ringcache_ready", gauge, "1 while the node serves, see /readyz.", single(number[ready])},
		{"redis_up", gauge, "", single(number[up])},
	}
}

// families are the metrics that the table of package info names, and those that are
// not a single field of INFO.
func families(s *stats.Node) (all []family) {
	var instance []string
	for _, f := range info.All(s) {
		kind := gauge
		if f.Counter {
			kind = counter
		}
		if f.Metric != "" {
			all = append(all, family{f.Metric, kind, f.Help, single(f.Number())})
		}
		if f.Exporter != "" {
			all = append(all, family{f.Exporter, kind, "As redis_exporter: " + f.Name + " of INFO.", single(f.Number())})
		}
		if slices.Contains(instanceLabels, f.Name) {
			instance = append(instance, f.Name, fmt.Sprint(f.Value))
		}
	}
	all = append(all, family{"redis_instance_info", gauge, "", single(1, instance...)})
	return slices.Concat(all, labelled(s), linkFamilies(s.Links))
}

// instanceLabels are the fields of INFO that label redis_instance_info.
var instanceLabels = []string{"role", "redis_version", "redis_build_id", "redis_mode", "os", "maxmemory_policy",
	"tcp_port", "run_id", "process_id", "master_replid"}

func labelled(s *stats.Node) []family {
	calls := sumBy("cmd", s.Commands, func(c stats.Command) (string, uint64) { return c.Name, c.Calls })
	failed := sumBy("cmd", s.Commands, func(c stats.Command) (string, uint64) { return c.Name, c.Failed })
	classBytes := map[string]int64{}
	classEvicted := map[string]int64{}
	for number, c := range s.Memory.Classes {
		classBytes[strconv.Itoa(number)] = c.Bytes
		classEvicted[strconv.Itoa(number)] = c.Evicted
	}

	changes := s.Member.Changes // by kind: their IDs would make ever new series
	missing, lag := 0, time.Duration(0)
	for _, t := range s.Replication.Targets {
		missing, lag = missing+t.Slots-t.Complete, max(lag, t.Lag)
	}
	return []family{
		{"ringcache_info", gauge, "1; the labels describe the node.",
			single(1, "node", s.Server.ID, "version", s.Server.Version, "policy", s.Memory.Policy)},
		{"ringcache_build_info", gauge, "1; the label is the version of ring-cache. That of ringcache_info is the Redis version.",
			single(1, "version", s.Server.Release)},
		{"ringcache_commands_total", counter, "Commands by name.", calls},
		{"ringcache_commands_failed_total", counter, "Commands by name that were answered with an error.", failed},
		{"ringcache_errors_total", counter, "Error replies by their first word.", byLabel("code", s.Errors)},
		{"ringcache_commands_refused_total", counter, "Commands by name that are unsupported, or had keys in several slots.",
			sumBy("command", s.Refusals, func(r stats.Refusal) (string, uint64) { return r.Command, r.Count })},
		{"ringcache_keys", gauge, "Keys that the node serves.", single(s.Keys.Served)},
		{"ringcache_keys_with_deadline", gauge, "Keys with a TTL.", single(s.Keys.WithTTL)},
		{"ringcache_cpu_seconds_total", counter, "Processor time of the process.",
			byLabel("mode", map[string]float64{"user": seconds(s.Server.UserCPU), "system": seconds(s.Server.SystemCPU)})},
		{"ringcache_key_class_bytes", gauge, "What the node's own keys of one of key-classes take.",
			sumBy("class", s.Memory.KeyClasses, func(c stats.KeyClass) (string, int64) { return c.Name, c.Bytes })},
		{"ringcache_key_class_quota_bytes", gauge, "Up to how many bytes the keys of a key class are not evicted.",
			sumBy("class", s.Memory.KeyClasses, func(c stats.KeyClass) (string, int64) { return c.Name, c.Quota })},
		{"ringcache_key_class_evicted_total", counter, "Keys of a key class that were evicted.",
			sumBy("class", s.Memory.KeyClasses, func(c stats.KeyClass) (string, int64) { return c.Name, c.Evicted })},
		{"ringcache_key_class_replica_bytes", gauge, "What the replicas of a key class take.",
			sumBy("class", s.Memory.KeyClasses, func(c stats.KeyClass) (string, int64) { return c.Name, c.ReplicaBytes })},
		{"ringcache_key_class_replica_quota_bytes", gauge, "Up to how many bytes the replicas of a key class are not evicted.",
			sumBy("class", s.Memory.KeyClasses, func(c stats.KeyClass) (string, int64) { return c.Name, c.ReplicaQuota })},
		{"ringcache_class_bytes", gauge, "What the keys in a class of a custom policy take.", byLabel("class", classBytes)},
		{"ringcache_class_evicted_total", counter, "Keys in a class of a custom policy that were evicted.", byLabel("class", classEvicted)},
		{"ringcache_replica_missing_slots", gauge, "Replicas of this node's slots that are not complete at other nodes.", single(missing)},
		{"ringcache_replica_lag_seconds", gauge, "Age of the oldest change that a replica has not acknowledged.", single(seconds(lag))},
		{"ringcache_complete_replicas", gauge, "Nodes that hold a complete replica. Only the primary of an unsharded cluster has it.", completeReplicas(s)},
		{"ringcache_change_slots", gauge, "Slots of the changes of a kind that run.",
			sumBy("kind", changes, func(c stats.Change) (string, int) { return c.Kind, c.Slots })},
		{"ringcache_change_slots_done", gauge, "Of these, slots that are done.",
			sumBy("kind", changes, func(c stats.Change) (string, int) { return c.Kind, c.SlotsDone })},
		{"ringcache_change_keys_left", gauge, "Keys that the changes of a kind still have to move, an estimate.",
			sumBy("kind", changes, func(c stats.Change) (string, int64) { return c.Kind, c.KeysLeft })},
		{"ringcache_change_keys_per_second", gauge, "Keys that the changes of a kind move.",
			sumBy("kind", changes, func(c stats.Change) (string, float64) { return c.Kind, c.KeysPerSec })},

		{"redis_start_time_seconds", gauge, "", single(s.Server.Time.Add(-s.Server.Uptime).Unix())},
		{"redis_commands_total", counter, "", calls},
		{"redis_commands_duration_seconds_total", counter, "",
			sumBy("cmd", s.Commands, func(c stats.Command) (string, float64) { return c.Name, seconds(c.Total) })},
		{"redis_commands_rejected_calls_total", counter, "",
			sumBy("cmd", s.Commands, func(c stats.Command) (string, uint64) { return c.Name, c.Rejected })},
		{"redis_commands_failed_calls_total", counter, "", failed},
		{"redis_latency_percentiles_usec", gauge, "", percentiles(s.Commands)},
		{"redis_errors_total", counter, "", byLabel("err", s.Errors)},
		{"redis_db_keys", gauge, "", byDatabase(s, func(d stats.Database) int64 { return d.Keys })},
		{"redis_db_keys_expiring", gauge, "", byDatabase(s, func(d stats.Database) int64 { return d.WithTTL })},
		{"redis_db_avg_ttl_seconds", gauge, "", byDatabase(s, func(stats.Database) int64 { return 0 })},
		{"redis_config_maxmemory", gauge, "", single(s.Memory.Limit)},
		{"redis_config_maxclients", gauge, "", single(s.Clients.Limit)},
	}
}

// completeReplicas has no sample where 0 would be no fault, so that an alert needs no further condition.
func completeReplicas(s *stats.Node) series {
	if !s.Server.Unsharded || (s.Replication.Primary != "") {
		return series{}
	}

	complete := 0
	for _, t := range s.Replication.Targets {
		if (t.Slots > 0) && (t.Complete == t.Slots) {
			complete++
		}
	}

	return single(complete)
}

// seconds has the precision of INFO.
func seconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1e6 }

type number interface{ int | int64 | uint64 | float64 }

// single is one sample; labels are names and values in turn.
func single[N number](value N, labels ...string) series {
	var names, values []string
	for pair := range slices.Chunk(labels, 2) {
		names, values = append(names, pair[0]), append(values, pair[1])
	}
	return series{names, []sample{{labels: values, value: float64(value)}}}
}

func byLabel[N number](label string, values map[string]N) series {
	out := series{labels: []string{label}}
	for key, v := range values {
		out.samples = append(out.samples, sample{labels: []string{strings.ToValidUTF8(key, "\uFFFD")}, value: float64(v)})
	}
	return out
}

// sumBy adds up the items that have the same value of a label.
func sumBy[T any, N number](label string, items []T, of func(T) (string, N)) series {
	sums := map[string]N{}
	for _, item := range items {
		key, v := of(item)
		sums[strings.ToValidUTF8(key, "\uFFFD")] += v
	}
	return byLabel(label, sums)
}

// byDatabase has a value for database 0, and for each other that has keys.
func byDatabase(s *stats.Node, of func(stats.Database) int64) series {
	return sumBy("db", append([]stats.Database{{}}, s.Databases...), func(d stats.Database) (string, int64) {
		return "db" + strconv.Itoa(d.Number), of(d)
	})
}

func percentiles(commands []stats.Command) series {
	out := series{labels: []string{"cmd"}}
	for _, c := range commands {
		if c.Calls > 0 {
			out.samples = append(out.samples, sample{[]string{c.Name}, float64(c.Total.Microseconds()), c.Calls,
				map[float64]float64{50: info.Micros(c.P50), 99: info.Micros(c.P99), 99.9: info.Micros(c.P999)}})
		}
	}
	return out
}

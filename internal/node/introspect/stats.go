package introspect

import (
	"os"

	"github.com/ringcache/ringcache/internal/lib/logqueue"
	"github.com/ringcache/ringcache/internal/node/footprint"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/stats"
)

// Info is the reply to INFO with these arguments.
func (s *Service) Info(sections ...string) string {
	want := info.Select(sections...)
	return info.Text(s.snapshot(want), want)
}

// ClusterInfo is the reply to CLUSTER INFO.
func (s *Service) ClusterInfo() string {
	st := stats.Node{Cluster: s.o.Node.Topology().stats()}
	s.o.Node.FillStats(&st, nil)
	return info.Lines(info.ClusterInfo(st.Cluster))
}

// Stats returns all figures of the node.
func (s *Service) Stats() stats.Node { return *s.snapshot(info.Select("all")) }

// Sessions returns the figures of the server; they are zero without one.
func (s *Service) Sessions() (st stats.Sessions) {
	if s.server != nil {
		st = s.server.Stats()
	}
	return st
}

// snapshot reads the figures of the wanted sections. It skips what is costly or takes
// the engine's locks unless a section needs it, so INFO server never waits for a script.
func (s *Service) snapshot(want info.Selection) *stats.Node {
	st := &stats.Node{Sessions: s.Sessions(), Errors: s.rec.errorCodes(), Cluster: s.o.Node.Topology().stats()}
	now, c := s.o.Now(), &st.Clients
	st.Server = stats.Server{ID: s.o.ID.String(), Version: s.o.Version, Release: s.o.Release, Zone: s.o.Zone, Port: s.o.Port, Single: s.o.Single, Unsharded: s.o.Engine.Sharding == ring.Unsharded,
		ConfigFile: s.o.Diagnostics.ConfigFile, Time: now, Uptime: now.Sub(s.started)}
	st.Server.UserCPU, st.Server.SystemCPU = CPUTime()
	st.Server.LogLinesDropped = logqueue.Of(s.o.Values.Logger).Dropped()
	st.Intake = stats.Intake(s.o.Engine.Offers())
	c.Tracking, c.TrackedKeys, c.TrackedItems, c.TrackedPrefixes = s.o.Notifier.Figures()
	if want["Stats"] || want["Keyspace"] || want["Memory"] || (want["Persistence"] && s.o.Single) {
		e := s.o.Engine.Stats()
		st.Keys = stats.Keys{Stored: e.Keys, Served: e.ServedKeys, WithTTL: min(e.Volatile-e.ReplicaVolatile, e.ServedKeys),
			Replicas: e.ReplicaKeys, Hits: e.Hits, Misses: e.Misses, Expired: e.Expired, Evicted: e.Evicted}
		for _, d := range s.o.Engine.Databases() {
			st.Databases = append(st.Databases, stats.Database{Number: int(d.DB), Keys: d.Keys, WithTTL: min(d.Volatile, d.Keys)})
		}
		if want["Stats"] {
			st.Keys.ExpiredShare = s.o.Engine.StaleShare()
		}
		if want["Memory"] {
			st.Memory = s.memory(&e, st.Sessions.BufferBytes)
		}
	}
	if s.server != nil {
		st.Refusals = s.server.Refusals()
	}
	if want["Commandstats"] || want["Latencystats"] {
		st.Commands = s.rec.commands()
	}
	s.o.Node.FillStats(st, want)
	c.Limit = s.config.maxClients.Load()
	return st
}

func (s *Service) memory(e *engine.Stats, buffers int64) stats.Memory {
	m := stats.Memory{
		Limit: e.MaxBytes, Used: e.ArenaBytes + buffers + e.WindowBytes + e.FeedBytes,
		Resident: residentBytes(), Runtime: footprint.Runtime(), System: selfcheck.TotalMemory(os.DirFS("/")),
		Arena: e.ArenaBytes, Live: e.LiveBytes + e.ChainBytes, Dead: e.DeadBytes, Unfilled: e.FreeBytes,
		Index: e.IndexBytes, Ghosts: e.GhostBytes, Slack: e.SlackBytes, Windows: e.WindowBytes, Feeds: e.FeedBytes,
		Replicas: e.ReplicaBytes, Outside: e.OutsideBytes, Policy: policyName(e.Policy), RedisPolicy: redisPolicyName(e.Policy), SmallQueuePercent: e.SmallShare,
	}
	for m.Peak = s.peak.Load(); m.Peak < m.Used; m.Peak = s.peak.Load() {
		s.peak.CompareAndSwap(m.Peak, m.Used)
	}
	if cache, ok := s.o.Scripts.(interface{ Kept() (int, int64) }); ok {
		m.Scripts, m.ScriptBytes = cache.Kept()
	}
	for _, c := range s.o.Engine.KeyClasses() {
		m.KeyClasses = append(m.KeyClasses, stats.KeyClass{
			Name: c.Name, Quota: c.Quota, Bytes: c.Bytes, Evicted: c.Evicted, ReplicaQuota: c.ReplicaQuota, ReplicaBytes: c.ReplicaBytes,
		})
	}
	for _, c := range e.Classes {
		m.Classes = append(m.Classes, stats.Class(c))
	}
	return m
}

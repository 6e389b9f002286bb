// Package examine owns the answer to whether ring-cache can take the place of a running Redis: from the
// commands that it has run (commands.go), its configuration (this file) and a sample of its keys
// (sample.go).
//
// It never writes to the server, and needs no node. It starts no goroutines.
package examine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// Verdict says whether a way of running ring-cache would serve.
type Verdict string

// The verdicts.
const (
	Yes     Verdict = "yes"
	Check   Verdict = "check"   // if a condition holds, which the server cannot show or was not asked for
	Unknown Verdict = "unknown" // the server tells too little
	No      Verdict = "no"
)

func (v Verdict) weight() int { return slices.Index([]Verdict{Yes, Check, Unknown, No}, v) }

func worse(a, b Verdict) Verdict {
	if b.weight() > a.weight() {
		return b
	}
	return a
}

// Verdicts has one for each way.
type Verdicts struct {
	Single  Verdict `json:"single"`
	Proxy   Verdict `json:"proxy"`
	Cluster Verdict `json:"cluster"`
}

func everyWay(v Verdict) Verdicts { return Verdicts{v, v, v} }

// Finding is something that would not work, or would work differently.
type Finding struct {
	Verdicts
	Evidence []string `json:"evidence"` // up to maxEvidence commands, settings or keys
	Text     string   `json:"text"`
}

const maxEvidence = 12

// Report is the result of an examination. Memory is in bytes.
type Report struct {
	Servers  []string  `json:"servers"`
	UptimeS  int64     `json:"uptime_s"` // the shortest; the statistics reach back no further
	Verdicts Verdicts  `json:"verdicts"`
	Findings []Finding `json:"findings"` // the gravest first

	Keys             int64 `json:"keys"`
	Sampled          int64 `json:"sampled"`
	Whole            bool  `json:"whole"`      // every key was read
	MemoryNow        int64 `json:"memory_now"` // used_memory of the servers
	Memory           int64 `json:"memory"`     // of the entries, without replicas
	MemoryCompressed int64 `json:"memory_compressed"`
}

// Options say how to examine.
type Options struct {
	// Sample is about how many keys are read in all.
	Sample int64
	// All has the other keys read and judged too.
	All bool
	// Objections returns, by name, why a node would refuse settings of a configuration.
	Objections func(config map[string]string) map[string]string
}

// Run examines servers that together hold one cache.
func Run(ctx context.Context, servers []*importer.Redis, o Options) (*Report, error) {
	r := &Report{Verdicts: everyWay(Yes), Findings: []Finding{}, Whole: true}

	// All are asked first, so that their statistics do not show the sample.
	var surveys []*importer.Survey
	for _, server := range servers {
		s, err := server.Survey(ctx)
		if err != nil {
			return nil, err
		}
		surveys = append(surveys, s)
		r.addServer(server.String(), s)
		r.judgeSetup(s, o)
	}
	r.judgeCommands(surveys)

	for i, server := range servers {
		if err := r.sampleServer(ctx, server, surveys[i], o); err != nil {
			return nil, fmt.Errorf("sampling the keys of %s: %w", server, err)
		}
	}

	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Or(b.Single.weight()-a.Single.weight(), b.Proxy.weight()-a.Proxy.weight(), b.Cluster.weight()-a.Cluster.weight())
	})
	return r, nil
}

func (r *Report) addServer(addr string, s *importer.Survey) {
	if up := s.Number("uptime_in_seconds"); len(r.Servers) == 0 || up < r.UptimeS {
		r.UptimeS = up
	}
	r.Servers = append(r.Servers, addr)

	r.MemoryNow += s.Number("used_memory")
	for _, keys := range s.Keys {
		r.Keys += keys
	}
}

// find adds a finding, or more evidence to an equal one.
func (r *Report) find(v Verdicts, evidence, text string) {
	r.Verdicts.Single = worse(r.Verdicts.Single, v.Single)
	r.Verdicts.Proxy = worse(r.Verdicts.Proxy, v.Proxy)
	r.Verdicts.Cluster = worse(r.Verdicts.Cluster, v.Cluster)

	at := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Text == text && f.Verdicts == v })
	if at < 0 {
		at = len(r.Findings)
		r.Findings = append(r.Findings, Finding{Verdicts: v, Text: text})
	}

	f := &r.Findings[at]
	evidence = event.Printable(evidence)
	if len(f.Evidence) < maxEvidence && !slices.Contains(f.Evidence, evidence) {
		f.Evidence = append(f.Evidence, evidence)
	}
}

// judgeSetup looks at how a server is configured, and at what is attached to it.
func (r *Report) judgeSetup(s *importer.Survey, o Options) {
	if len(s.Config) == 0 {
		r.find(everyWay(Check), "CONFIG GET is refused", "the configuration was not examined; allow CONFIG GET, or give the redis.conf to `ringcache config check`")
	}
	if s.Number("aof_enabled") == 1 {
		s.Config["appendonly"] = "yes"
	}

	// Up to Redis 6 this is the default, and without a file of users it hardly concerns anybody.
	if strings.HasPrefix(s.Info["redis_version"], "6.") && s.Config["aclfile"] == "" {
		delete(s.Config, "acl-pubsub-default")
	}

	objections := o.Objections(s.Config)
	for _, name := range slices.Sorted(maps.Keys(objections)) {
		r.find(everyWay(Check), name, objections[name])
	}

	if points := s.Config["save"]; points != "" {
		r.find(everyWay(Yes), "save "+points, "there are no snapshots: the keys outlast a clean restart, but a crash loses them")
	}
	if s.Config["notify-keyspace-events"] != "" {
		r.find(Verdicts{Yes, Check, Check}, "notify-keyspace-events", "each node publishes the events of its own keys; set this on all of them")
	}
	if s.Number("connected_slaves") > 0 {
		r.find(everyWay(Check), "connected replicas", "no Redis can follow a node, and there is no Sentinel; a cluster with replicas 1 fails over by itself")
		r.find(everyWay(Check), "commands at the replicas", "they are not in these statistics; if clients read there, examine each replica too")
	}

	if s.Number("cluster_enabled") == 1 {
		r.find(Verdicts{Check, Check, Yes}, "cluster mode", "a single node and the proxy look like one server; turn off the clients' cluster mode")
	} else {
		r.find(Verdicts{Yes, Yes, Check}, "no cluster mode", "without the proxy, each application needs a cluster client")
	}
}

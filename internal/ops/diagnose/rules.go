package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// rule finds one kind of trouble, of a member or of the cluster, or returns nil. It sets a cause
// only if the figures or an event prove it.
type rule struct {
	name    string
	member  func(*draft, *member) *Finding
	cluster func(*draft) *Finding
	gone    bool // it also looks at members without fresh rows
	aside   bool // it is never the top finding
}

// rules has causes before their effects. Of the findings with the highest level, the first is
// the top finding.
//
// One fault moves many curves: a dead node brings errors, misses and evictions. An operator needs the
// fault and not its ten symptoms, so later rules keep quiet about what an earlier one explains (see
// has and explained). A score for each finding would be more flexible than an order, but nobody could
// tell why one had won.
var rules = []rule{
	{name: "isolated", cluster: isolated},
	{name: "silent", member: silent, gone: true},
	{name: "out", member: out, gone: true},
	{name: NoPasswordRule, member: noPassword}, // such a member refuses every password
	{name: RefusedPasswordRule, cluster: refusedPassword},
	{name: "waiting", member: slotsWait},
	{name: "returned", member: returned, gone: true},
	{name: "machine_memory", member: machineMemory},
	{name: "throttled", member: throttled},
	{name: "starved", member: starved},
	{name: "flushed", member: flushed},
	{name: "spared_unread", member: sparedUnread},
	{name: "evicting", member: evicting},
	{name: "slow_commands", member: slowCommands},
	{name: "overloaded", member: overloaded},
	{name: "late", member: late},
	{name: "client_limit", member: clientLimit},
	{name: "proxy_client_limit", cluster: proxyClientLimit},
	{name: certificateRule, cluster: proxyCertificate},
	{name: "large_values", member: largeValues},
	{name: "logins", member: logins},
	{name: "degraded", member: degraded},
	{name: "twin_unheard", cluster: twinUnheard},
	{name: "fading", cluster: entriesWithheld}, // before the misses that it causes
	{name: "misses", cluster: misses},
	{name: "gauge", cluster: gauge},
	{name: "errors", cluster: errorReplies},
	{name: "proxy_failed", cluster: proxyFailed},
	{name: "changing", cluster: changing},
	{name: "saturated", member: saturated},
	{name: "unusual", cluster: unusualCurves},
	{name: "fading", cluster: slotsFade},
	{name: "keys_lost", cluster: keysLost},
	{name: "placement", cluster: placementFails}, // these two last until the code is mended, and must hide no other
	{name: "policy", member: policyPanics},
	{name: stoppedRule, member: stopped, gone: true},
	{name: tooFewRule, cluster: tooFew},
	{name: noReplicaRule, member: noReplica},
	{name: unsupportedRule, cluster: unsupported},
	{name: "replicas", member: replicasDiffer},
	{name: "uncopied", member: uncopied},
	{name: "spared_bound", member: nearSparedBound},
	{name: "redirected", member: redirected},
	{name: "hot_unrelieved", member: hotUnrelieved},
	{name: "after_crash", member: afterCrashDiffers, aside: true},
	{name: "replica_memory", member: replicaMemoryDiffers, aside: true},
	{name: "keys_lost_earlier", cluster: keysLostEarlier, aside: true},
	{name: "unsupported_earlier", cluster: unsupportedEarlier, aside: true},
	{name: "lost", member: lost, gone: true, aside: true},
	{name: "full", member: fullAlone, aside: true},
	{name: "capacity", cluster: fullSoon, aside: true},
	{name: "refusals", cluster: refusals, aside: true},
}

var levels = []string{Critical, Warning, Info, OK}

func graver(a, b Finding) int { return slices.Index(levels, a.Level) - slices.Index(levels, b.Level) }

// judge applies the rules.
func (s *draft) judge() {
	s.Also = []Finding{}
	for i := range rules {
		r := &rules[i]
		f := s.apply(r)
		if f == nil {
			continue
		}
		s.fitToOnePrimary(f)
		s.fitSteps(f)
		f.Rule = r.name
		if r.aside {
			s.Also = append(s.Also, *f)
		} else {
			s.found = append(s.found, *f)
		}
	}
	if len(s.found) == 0 {
		s.found = append(s.found, *allWell(s))
	}
	slices.SortStableFunc(s.found, graver)
	s.TopFinding, s.Also = s.found[0], append(s.found[1:], s.Also...)
}

// fitSteps leaves out what a single node cannot do, and makes commands speak TLS if the nodes do.
func (s *draft) fitSteps(f *Finding) {
	f.Steps = slices.DeleteFunc(f.Steps, func(st Step) bool { return s.single && strings.HasPrefix(st.Command, "ringcache cluster ") })
	for i := 0; s.tls && i < len(f.Steps); i++ {
		switch program, args, _ := strings.Cut(f.Steps[i].Command, " "); program {
		case "redis-cli":
			f.Steps[i].Command = "redis-cli --tls " + args
		case "ringcache":
			f.Steps[i].Command += " --tls"
		}
	}
}

// apply makes one finding of a rule, however many members it fits: that of the latest.
func (s *draft) apply(r *rule) *Finding {
	if r.cluster != nil {
		return r.cluster(s)
	}
	var all []Finding
	for _, m := range s.all {
		if m.Old && !r.gone {
			continue
		}
		if f := r.member(s, m); f != nil {
			f.Node, f.Addr = m.ID, m.Addr
			all = append(all, *f)
		}
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Or(graver(a, b), cmp.Compare(b.SinceMS, a.SinceMS)) })
	f, subject := &all[0], Words{EN: all[0].Addr, ZH: all[0].Addr}
	for _, other := range all {
		f.Addrs = append(f.Addrs, other.Addr)
	}
	switch {
	case len(all) > 1 && len(all) == len(s.live) && !r.gone, s.allFull(f): // no node is to blame
		f.Node, f.Addr, subject = "", "", say("Every node", "每个节点")
	case len(all) == 2:
		f.Title = say("{0}; the same goes for {1}", "{0}；{1} 也是如此", f.Title, all[1].Addr)
	case len(all) > 2:
		f.Title = say("{0}; the same goes for {1} other nodes", "{0}；另有 {1} 个节点也是如此", f.Title, len(all)-1)
	}
	f.Title = say("{0} {1}", "{0} {1}", subject, f.Title)
	return f
}

// finding begins one. The title of a member's leaves out its subject.
func finding(level string, since int64, title Words) *Finding {
	return &Finding{Level: level, SinceMS: since, Title: title, Addrs: []string{}, Details: []Words{}, Steps: []Step{}}
}

func (f *Finding) because(cause string, text Words) *Finding {
	f.Cause = cause
	return f.detail(text)
}

func (f *Finding) detail(text Words) *Finding {
	f.Details = append(f.Details, text)
	return f
}

func (f *Finding) step(text Words, command string) *Finding {
	f.Steps = append(f.Steps, Step{text, command})
	return f
}

// has reports whether an earlier rule has found an incident on a member.
func (s *draft) has(m *member) bool {
	return slices.ContainsFunc(s.found, func(f Finding) bool { return f.Incident() && slices.Contains(f.Addrs, m.Addr) })
}

// explained reports whether a curve left its band in the wake of an incident that is found already.
func (s *draft) explained(w watched) bool {
	return slices.ContainsFunc(s.found, func(f Finding) bool {
		return f.Incident() && w.since+w.within >= f.SinceMS && w.since < f.SinceMS+minute
	})
}

// ringcache is a command line that reaches the cluster.
func (s *draft) ringcache(args string) string {
	if i := slices.IndexFunc(s.live, func(m *member) bool { return m.Health == "alive" }); i >= 0 {
		args += " --addr " + ShellWord(s.live[i].Addr)
	}
	return "ringcache " + args
}

// systemd is a command of systemd, or none where that does not run the nodes.
func (s *draft) systemd(command string) string {
	if s.noSystemd {
		return ""
	}
	return command
}

func (m *member) redisCLI(args string) string { return RedisCLIAt(m.Addr, args) }

// RedisCLIAt is a command line of redis-cli for the node at an address.
func RedisCLIAt(addr, args string) string {
	if path, ok := strings.CutPrefix(addr, topology.SocketScheme); ok {
		return "redis-cli -s " + ShellWord(path) + " " + args
	}

	colon := strings.LastIndexByte(addr, ':')
	host, port := strings.Trim(addr[:max(colon, 0)], "[]"), addr[colon+1:]
	return "redis-cli -h " + ShellWord(host) + " -p " + port + " " + args
}

// reading gives the present value of an unusual series beside the usual one.
func (s *draft) reading(w watched) Words {
	unit, value := labels[w.series].unit, w.value
	if w.open() { // it may come in fits
		value = w.high
	}
	if w.open() && w.end-w.highAt > maxPause {
		return say("{0}: {1} until {2} ago, now {3}, usually {4}.", "{0}：{2}前为 {1}，现在 {3}，平时 {4}。",
			s.title(w), amount(value, unit), duration(w.end-w.highAt), amount(w.value, unit), amount(w.usual, unit))
	}
	return say("{0}: {1}, usually {2}.", "{0}：{1}，平时 {2}。", s.title(w), amount(value, unit), amount(w.usual, unit))
}

// rise words how high a series is.
func rise(w watched) Words {
	switch {
	case w.calm > 0:
		return say("back to normal", "已回落")
	case w.factor() > 100 || w.series >= history.MaxGauges && w.usual < 1:
		return say("up to {0}", "升至 {0}", amount(w.value, labels[w.series].unit))
	}
	return say("at {0}×", "是平时的 {0} 倍", number(w.factor()))
}

// withDatabase adds what the database feels, if anything, and when that should be over.
func (s *draft) withDatabase(f *Finding) *Finding {
	d := s.database
	if !d.open() || d.calm > 0 {
		return f
	}
	f.Title = say("{0}, database load {1}", "{0}，数据库负载{1}", f.Title, rise(d))
	if left := d.recovery(); left > 0 {
		return f.step(say("Watch the database. {0} It is falling, and should be as usual in about {1}.", "关注数据库。{0}正在下降，约 {1}后恢复平时水平。", s.reading(d), duration(left)), "")
	}
	return f.step(say("Check that the database copes. {0}", "确认数据库能否承受。{0}", s.reading(d)), "")
}

package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
)

// comparisons say when a member is unlike the others: when its figure is above the median's
// times the factor, plus the margin. Load is taken per slot, so that weights make no difference.
var comparisons = []struct {
	name           string
	factor, margin float64
	perSlot        bool
	of             func(*Figures) float64
}{
	{"commands", 1.5, 100, true, func(f *Figures) float64 { return float64(f.Commands) }},
	{"bytes_in", 2, 1 << 20, true, func(f *Figures) float64 { return float64(f.BytesIn) }},
	{"bytes_out", 2, 1 << 20, true, func(f *Figures) float64 { return float64(f.BytesOut) }},
	{"evicted", 3, 20, true, func(f *Figures) float64 { return float64(f.Evicted) }},
	{"errors", 3, 10, true, func(f *Figures) float64 { return float64(f.Errors) }},
	{"hit_ratio", 1.5, 0.1, false, func(f *Figures) float64 { return share(f.Misses, max(f.Hits+f.Misses, 100)) }},
	{"p99_us", 2, 1000, false, func(f *Figures) float64 { return float64(f.P99Us) }},
	{"rtt_us", 3, 10_000, false, func(f *Figures) float64 { return float64(f.RTTUs) }},
	{"memory", 1, 0.2, false, func(f *Figures) float64 { return share(f.Memory, f.MemoryLimit) }},
}

// median is the lower median of a figure over the members that serve slots.
//
// A mean would move towards the very member that is unlike the others. Of two members, the lower one
// is the yardstick.
func (s *draft) median(of func(*Figures) float64) float64 {
	values := make([]float64, 0, len(s.live))
	for _, m := range s.live {
		if m.Figures.Slots > 0 {
			values = append(values, of(&m.Figures))
		}
	}
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

func (s *draft) compare() {
	for _, c := range comparisons {
		scale := func(f *Figures) float64 {
			if c.perSlot {
				return float64(f.Slots)
			}
			return 1
		}
		median := s.median(func(f *Figures) float64 { return c.of(f) / scale(f) })
		for _, m := range s.live {
			if f := &m.Figures; f.Slots > 0 && c.of(f) > median*scale(f)*c.factor+c.margin {
				m.Unlike = append(m.Unlike, c.name)
			}
		}
	}
}

// excusePair takes the marks off two members of which each is worse in some figure, since neither is
// then the odd one. It comes after the rules, which each look at a single figure.
func (s *draft) excusePair() {
	if len(s.live) == 2 && len(s.live[0].Unlike) > 0 && len(s.live[1].Unlike) > 0 {
		s.live[0].Unlike = nil
		s.live[1].Unlike = nil
	}
}

const (
	fullShare = 0.95 // of its limit makes a node full
	maxDays   = 1000
)

func (m *member) full() bool {
	return m.Figures.MemoryLimit > 0 && (share(m.Figures.Memory, m.Figures.MemoryLimit) >= fullShare || m.Figures.Evicted > 0)
}

// daysLeft is when a member will be full if it keeps this part of its keys; maxDays for never.
func (m *member) daysLeft(part float64) float64 {
	switch f := &m.Figures; {
	case m.full():
		return 0
	case m.growth > 0 && f.MemoryLimit > 0:
		return min(maxDays, (float64(f.MemoryLimit)/part-float64(f.Memory))/float64(m.growth))
	}
	return maxDays
}

func (s *draft) capacity() Capacity {
	holders := s.keyHolders()
	c, n := Capacity{Days: -1}, int64(len(holders))
	if n == 0 {
		return c
	}
	first, part, used := holders[0], share(n, n+1), share(s.Total.Memory, s.Total.MemoryLimit)
	for _, m := range holders {
		c.BytesPerDay += m.growth
		if m.daysLeft(1) < first.daysLeft(1) {
			first = m
		}
	}
	c.OneMore = say("One more node would take {0} of the keys and bring memory use down to {1}.", "增加一个节点将分担 {0} 的键，内存使用率降至 {1}。", percent(1-part), percent(used*part))
	if s.unsharded {
		c.OneMore = say("One more node would only hold another replica. Raise max-memory, or shard the cluster.", "增加节点只会多一个副本。请调高 max-memory，或改为分片集群。")
	}
	switch days := first.daysLeft(1); days {
	case maxDays:
		c.Text = say("{0} of the memory is used, with no steady growth so far.", "内存已用 {0}，目前没有持续增长。", percent(used))
	case 0:
		c.Addr, c.Days = first.Addr, 0
		c.Text = s.whoIsFull(first)
	default:
		c.Addr, c.Days = first.Addr, days
		c.Text = say("At this rate {0} is full in about {1}.", "按当前增速，{0} 约 {1}后写满。", c.Addr, duration(int64(days*history.Day)))
		if s.unsharded {
			break
		}
		c.OneMore = say("{0} Memory would then last about {1}.", "{0}届时约 {1}后写满。", c.OneMore, duration(int64(first.daysLeft(part)*history.Day)))
	}
	return c
}

func (s *draft) fullMembers() (n int) {
	for _, m := range s.keyHolders() {
		if m.full() {
			n++
		}
	}

	return n
}

// whoIsFull names a full member only if it is the only one.
func (s *draft) whoIsFull(one *member) Words {
	switch n := s.fullMembers(); n {
	case 1:
		return say("{0} is full: new keys evict old ones.", "{0} 内存已满：新键会淘汰旧键。", one.Addr)
	case len(s.live):
		return say("Every node is full: new keys evict old ones.", "每个节点的内存都已满：新键会淘汰旧键。")
	default:
		return say("{0} of {1} nodes are full: new keys evict old ones.", "{1} 个节点中有 {0} 个内存已满：新键会淘汰旧键。", n, len(s.live))
	}
}

// allFull reports whether a notice that one member is full holds for all. Members fill up one after
// the other, and the rule sees only those for which that is news.
func (s *draft) allFull(f *Finding) bool {
	return f.Cause == "memory_full" && f.Level == Info && len(s.live) > 1 && s.fullMembers() == len(s.live)
}

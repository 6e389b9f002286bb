package diagnose

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// A link is an incident once it has been down for unheardAfter, or catching up for behindAfter.
const (
	unheardAfter = 5 * second
	behindAfter  = 30 * second
)

// Link is both sides of a link to another cluster, as one member sees them or as all do.
type Link struct {
	Name        string `json:"name"`
	State       string `json:"state"` // the worst of any member; see controlapi.LinkUp
	Problem     string `json:"problem"`
	HeardAtMS   int64  `json:"heard_at_ms"` // when the twin was last heard in full
	RoundTripMS int64  `json:"round_trip_ms"`
	BytesPerSec int64  `json:"bytes_per_sec"`
	BudgetBytes int64  `json:"budget_bytes"`
	AgeingSlots int64  `json:"ageing_slots"`
	OwedSlots   int64  `json:"owed_slots"`
	Here        Side   `json:"here"`
	Twin        Side   `json:"twin"` // as it last described itself
}

// Side is one of two linked clusters.
type Side struct {
	Nodes    int   `json:"nodes"`
	Linked   int   `json:"linked"` // here: nodes that hear the twin; there: those that are heard
	Paused   bool  `json:"paused"`
	OwedKeys int64 `json:"owed_keys"`
	// ExpectedHitRatio is that of its reads on the other side; -1 without a sample.
	ExpectedHitRatio float64 `json:"expected_hit_ratio"`

	sampled float64 // nodes
}

// add counts a node in.
func (s *Side) add(linked, paused bool, owed int64, expected float64) {
	s.Nodes++
	if linked {
		s.Linked++
	}
	s.Paused, s.OwedKeys = s.Paused || paused, s.OwedKeys+owed
	if expected >= 0 {
		s.sampled++
		s.ExpectedHitRatio = rounded(s.ExpectedHitRatio + (expected-s.ExpectedHitRatio)/s.sampled)
	}
}

// LinksOf condenses what one member knows of its links.
func LinksOf(own []controlapi.Link, now int64) (out []Link) {
	for _, o := range own {
		f, none := &o.Total, Side{ExpectedHitRatio: -1}
		l := Link{Name: o.Name, State: f.State, Problem: event.Printable(f.Problem), HeardAtMS: now - f.HeardMS, BytesPerSec: f.BytesPerSec,
			BudgetBytes: f.BudgetBytes, AgeingSlots: f.AgeingSlots, OwedSlots: f.OwedSlots, Here: none, Twin: none}
		l.Here.add(f.State != controlapi.LinkDown, o.Paused, f.OwedKeys, f.ExpectedHitRatio)
		for _, t := range o.Twins {
			l.Twin.add(t.Problem == "" && t.HeardMS < unheardAfter, t.Paused, t.OwedKeys, t.ExpectedHitRatio)
			l.RoundTripMS = max(l.RoundTripMS, t.RoundTripMS)
		}
		out = append(out, l)
	}
	return out
}

// links adds up the members' links, by name.
func (s *draft) links() []Link {
	all, states := []Link{}, []string{controlapi.LinkUp, controlapi.LinkCatchingUp, controlapi.LinkDown}
	for _, m := range s.live {
		for _, own := range m.status.Links {
			i := slices.IndexFunc(all, func(l Link) bool { return l.Name == own.Name })
			if i < 0 {
				i, all = len(all), append(all, Link{Name: own.Name, HeardAtMS: s.AtMS, Here: Side{ExpectedHitRatio: -1}, Twin: own.Twin})
			}
			l := &all[i]
			if slices.Index(states, own.State) > slices.Index(states, l.State) {
				l.State, l.Problem = own.State, own.Problem
			}
			if own.Twin.Linked > l.Twin.Linked {
				l.Twin = own.Twin
			}
			l.Here.add(own.Here.Linked > 0, own.Here.Paused, own.Here.OwedKeys, own.Here.ExpectedHitRatio)
			l.HeardAtMS, l.RoundTripMS = min(l.HeardAtMS, own.HeardAtMS-m.clock.Offset), max(l.RoundTripMS, own.RoundTripMS)
			l.BytesPerSec, l.BudgetBytes = l.BytesPerSec+own.BytesPerSec, l.BudgetBytes+own.BudgetBytes
			l.AgeingSlots, l.OwedSlots = l.AgeingSlots+own.AgeingSlots, l.OwedSlots+own.OwedSlots
		}
	}
	slices.SortFunc(all, func(a, b Link) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// twinUnheard names no cause: from here, a dead twin and a cut line look alike.
func twinUnheard(s *draft) *Finding {
	down := slices.DeleteFunc(slices.Clone(s.Links), func(l Link) bool {
		unheard := s.AtMS - l.HeardAtMS
		return l.State == controlapi.LinkUp || unheard < unheardAfter || l.State != controlapi.LinkDown && unheard < behindAfter
	})
	if len(down) == 0 {
		return nil
	}
	l := &down[0]
	f := finding(Warning, l.HeardAtMS, say("The link to cluster {0} is down", "与集群 {0} 的链路已中断", l.Name)).
		detail(say("Deletes and changes made there have not arrived, so this cluster may serve old values.", "对端的删除和修改尚未送达，本集群可能返回旧值。"))
	if l.State != controlapi.LinkDown {
		f.Title = say("The link to cluster {0} is {1} behind", "与集群 {0} 的链路落后 {1}", l.Name, duration(s.AtMS-l.HeardAtMS))
	} else if l.Twin.Linked > 0 {
		f.Title = say("The link to cluster {0} is partly down", "与集群 {0} 的链路部分中断", l.Name)
	}
	if l.OwedSlots > 0 {
		f.detail(say("Some deletes could not be kept, so {0} will age {1} slots.", "部分删除未能保留，{0} 将老化 {1} 个槽。", l.Name, number(l.OwedSlots)))
	} else if l.Here.OwedKeys > 0 {
		f.detail(say("Deletes that wait for it: {0}.", "{0} 条删除等待送达对端。", number(l.Here.OwedKeys)))
	}
	for _, other := range down[1:] {
		f.detail(say("The link to {0} is affected too.", "与 {0} 的链路也受到影响。", other.Name))
	}
	return s.withDatabase(f.step(say("See which nodes are affected, and why.", "查看哪些节点受影响及原因。"), s.ringcache("cluster link status "+ShellWord(l.Name))).
		step(say("Check that {0} runs, has added its side of the link, and can be reached. The link then catches up by itself.",
			"确认 {0} 正在运行、已添加链路且网络可达。之后链路会自动追平。", l.Name), ""))
}

package console

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

// Rows and events may reach the cluster report late, so news repeat what a page has seen for lateMS.
const (
	newsMS = 25_000
	lateMS = 10_000
)

// clusterReport is diagnose.ClusterReport as pages get it.
type clusterReport struct {
	diagnose.ClusterReport
	// NewsMS is set if curves and events are left out before that time. A curve then keeps
	// its FromMS, and Skipped says how many of its values are missing.
	NewsMS  int64 `json:"news_ms,omitempty"`
	Skipped []int `json:"skipped,omitempty"`
	Omitted int   `json:"omitted,omitempty"` // members for which there is no room
}

// news encodes the recent part of a live cluster report, for the pages that have the rest. The
// whole is encoded only if a page needs it.
func news(live *diagnose.ClusterReport) (*answer, error) {
	p := clusterReport{ClusterReport: *live, NewsMS: live.AtMS - newsMS}
	p.Events = slices.DeleteFunc(slices.Clone(p.Events), func(e diagnose.Event) bool { return e.AtMS < p.NewsMS })
	p.Curves = slices.Clone(p.Curves)
	for i := range p.Curves {
		curve := &p.Curves[i]
		skip := min(max(int((p.NewsMS-curve.FromMS)/max(curve.StepMS, 1)), 0), len(curve.Values))
		curve.Values, p.Skipped = curve.Values[skip:], append(p.Skipped, skip)
	}
	a, err := p.encode()
	if err == nil {
		a.since, a.whole = p.NewsMS+lateMS, sync.OnceValues(clusterReport{ClusterReport: *live}.encode)
	}
	return a, err
}

func (c *Console) liveClusterReport(present []diagnose.Finding) (*answer, error) {
	live, err := c.o.ClusterReport(0)
	if err != nil {
		return nil, err
	}
	c.period.Store(live.EveryMS * int64(time.Millisecond))
	c.incident.Store(live.TopFinding.Incident())
	agreed := *live
	agreed.TopFinding, agreed.Also = diagnose.Agree(live.TopFinding, live.Also, present)
	return news(&agreed)
}

func pastClusterReport(body []byte) (*answer, error) {
	var p clusterReport
	if err := json.Unmarshal(body, &p); err != nil {
		return nil, err
	}
	return p.encode()
}

func (p clusterReport) encode() (*answer, error) {
	a, err := marshal(p.compact())
	for err != nil && len(p.Members) > 1 {
		p.shorten()
		a, err = marshal(p.compact())
	}
	return a, err
}

// compact names the figures once, not for each member. That saves two thirds of a large cluster report.
func (p *clusterReport) compact() any {
	type member struct {
		*diagnose.Member
		Figures any    `json:"figures,omitempty"` // hides the member's
		Values  string `json:"values"`            // separated by spaces, in the order of the total's figures

		Version      any      `json:"version,omitempty"`       // hides the member's
		VersionIndex int      `json:"version_index,omitempty"` // in Versions
		Copies       [4]int64 `json:"copies,omitzero"`         // the first fields of controlapi.Copies
		Refill       [3]int64 `json:"refill,omitzero"`         // the others
	}
	members := make([]member, len(p.Members))
	var text []byte
	versions := []string{}
	for i := range members {
		figures := reflect.ValueOf(&p.Members[i].Figures).Elem()
		text = text[:0]
		for j := range figures.NumField() {
			if f := figures.Field(j); f.CanInt() {
				text = strconv.AppendInt(append(text, ' '), f.Int(), 10)
			} else if f.CanFloat() {
				text = strconv.AppendFloat(append(text, ' '), f.Float(), 'g', -1, 64)
			}
		}

		m := &p.Members[i]
		if !slices.Contains(versions, m.Version) {
			versions = append(versions, m.Version)
		}
		c := m.Figures.Copies
		members[i] = member{Member: m, Values: string(text[1:]), VersionIndex: slices.Index(versions, m.Version),
			Copies: [...]int64{c.CopiedKeys, c.MeasuredKeys, c.CopiedReads, c.MeasuredReads},
			Refill: [...]int64{c.RefillKeys, c.RefillLeftKeys, c.RefillRate}}
	}
	return struct {
		*clusterReport
		Members  []member `json:"members"`
		Versions []string `json:"versions"`
	}{p, members, versions}
}

// shorten leaves out a third of the members, the inconspicuous ones first, and of the changes.
func (p *clusterReport) shorten() {
	rank := func(m diagnose.Member) int {
		switch {
		case m.Bygone():
			return 2
		case m.Health == "alive" && m.State == "active" && len(m.Unlike) == 0:
			return 1
		}
		return 0
	}
	p.Members = slices.SortedStableFunc(slices.Values(p.Members), func(a, b diagnose.Member) int { return rank(a) - rank(b) })
	keep := len(p.Members) * 2 / 3
	p.Omitted += len(p.Members) - keep
	p.Members, p.Changes = p.Members[:keep], p.Changes[:min(len(p.Changes), keep)]
}

package console

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/diagnose"
)

// Rows and events may reach the picture late, so news repeat what a page has seen for lateMS.
const (
	newsMS = 25_000
	lateMS = 10_000
)

// picture is diagnose.Picture as pages get it.
type picture struct {
	diagnose.Picture
	// NewsMS is set if curves and events are left out before that time. A curve then keeps
	// its FromMS, and Skipped says how many of its values are missing.
	NewsMS  int64 `json:"news_ms,omitempty"`
	Skipped []int `json:"skipped,omitempty"`
	Omitted int   `json:"omitted,omitempty"` // members for which there is no room
}

// picture makes two answers of the node's picture: all of it, and its news for the pages
// that have the rest.
func (c *Console) picture(body []byte) (*answer, error) {
	var p picture
	if err := json.Unmarshal(body, &p); err != nil {
		return nil, err
	}
	whole, err := jsonAnswer(body)
	for err != nil && len(p.Members) > 1 {
		p.shorten()
		whole, err = marshal(&p)
	}
	if err != nil || p.Past {
		return whole, err
	}
	c.period.Store(p.EveryMS * int64(time.Millisecond))
	p.NewsMS = p.AtMS - newsMS
	p.Events = slices.DeleteFunc(p.Events, func(e diagnose.Event) bool { return e.AtMS < p.NewsMS })
	for i := range p.Curves {
		curve := &p.Curves[i]
		skip := min(max(int((p.NewsMS-curve.FromMS)/max(curve.StepMS, 1)), 0), len(curve.Values))
		curve.Values, p.Skipped = curve.Values[skip:], append(p.Skipped, skip)
	}
	whole.newsSince = p.NewsMS + lateMS
	whole.news, _ = marshal(&p) // without news, pages get all of it
	return whole, nil
}

// shorten leaves out a third of the members, the inconspicuous ones first, and of the changes.
func (p *picture) shorten() {
	rank := func(m diagnose.Member) int {
		switch {
		case m.Health == diagnose.Left:
			return 2
		case m.Health == "alive" && m.State == "active" && len(m.Unlike) == 0:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(p.Members, func(a, b diagnose.Member) int { return rank(a) - rank(b) })
	keep := len(p.Members) * 2 / 3
	p.Omitted += len(p.Members) - keep
	p.Members, p.Changes = p.Members[:keep], p.Changes[:min(len(p.Changes), keep)]
}

// Package alert owns telling a webhook when an incident begins and ends.
//
// It never judges the cluster; package diagnose does. Only the server links it. Run blocks, and
// starts no goroutine.
package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

const (
	// overAfter is for how many ms an incident must be gone before its end is told.
	overAfter = 10_000
	// postGap keeps to the 20 messages a minute that chat robots accept. After a failure it
	// doubles, up to maxGap.
	postGap = 3 * time.Second
	maxGap  = time.Minute
	// maxKept bounds the open incidents, and the messages that wait.
	maxKept = 16
	// staleAfter is after how many ms a message that could not be delivered is dropped.
	staleAfter = 3_600_000
)

// Source is the node; *collector.Service documents the methods.
type Source interface {
	ClusterReport(atMS int64) (*diagnose.ClusterReport, error)
	OnDuty() (notes []byte, ok bool)
	LeaveNotes(notes []byte)
}

// Options are the configuration keys alert-*.
type Options struct {
	URL, Format, Secret, Language string
	Transport                     http.RoundTripper // nil: the default
	Logger                        *slog.Logger
	Access                        diagnose.Access // for the commands of the steps

	// Live, if set, returns findings that history does not have. It may wait for members.
	Live func() []diagnose.Finding
}

// notes is what a sender leaves for its successor.
type notes struct {
	Open  []message `json:"open"`  // incidents that have begun
	Queue []message `json:"queue"` // not yet delivered
}

type sender struct {
	Options
	notes
	absent map[string]int64 // by ID: since when the cluster report has not shown an open incident
	*pace
}

// pace says when the receiver may get the next post. The senders of a node share it.
type pace struct {
	next time.Time
	gap  time.Duration // after failures
}

// Run sends the cluster's alerts whenever it is this node's turn, until ctx ends.
func Run(ctx context.Context, src Source, o Options) {
	// leftover ends the incidents that this node reported while the cluster was split.
	shared := new(pace)
	s, leftover := &sender{Options: o, pace: shared}, &sender{Options: o, pace: shared}
	live := liveFindings{ask: o.Live}
	await.Every(ctx, time.Second, func() {
		before, ok := src.OnDuty()
		if !ok {
			clear(s.absent)
			var own notes
			_ = json.Unmarshal(before, &own) // mostly none
			leftover.Open, leftover.Queue = append(leftover.Open, own.Open...), append(leftover.Queue, own.Queue...)
			if len(leftover.Open)+len(leftover.Queue) == 0 {
				return
			}
		}
		p, err := src.ClusterReport(0)
		if err != nil {
			return // the node is closing
		}
		p = live.addTo(p)
		leftover.resolve(p)
		leftover.deliver(ctx, p.AtMS)
		if !ok {
			return
		}
		s.notes = notes{}
		_ = json.Unmarshal(before, &s.notes) // none yet
		s.announce(p)
		withheld := slices.DeleteFunc(slices.Clone(p.Also), func(f diagnose.Finding) bool { return f.Cause != diagnose.CauseWithheld })
		for _, f := range slices.Concat(live.found, withheld) { // a slow database or a lost node brings other warnings, which must not hide these
			alone := *p
			alone.TopFinding = f
			s.announce(&alone)
		}
		s.resolve(p)
		s.deliver(ctx, p.AtMS)
		if after, _ := json.Marshal(s.notes); !slices.Equal(before, after) && (before != nil || s.Open != nil) {
			src.LeaveNotes(after)
		}
	})
}

// about reports whether a finding continues an incident.
func (m *message) about(f diagnose.Finding) bool {
	return (f.Incident() || f.Rule == "lost") && (m.Addr != "" && slices.Contains(f.Addrs, m.Addr) || f.Rule == m.Rule && (m.Addr == "" || f.Addr == ""))
}

// announce queues a message when the top finding is a new incident, and when a node's incident turns
// into another or becomes critical again.
func (s *sender) announce(p *diagnose.ClusterReport) {
	if f := p.TopFinding; f.Incident() {
		m := newMessage(p, s.Language)
		for i := range m.Steps {
			m.Steps[i].Command = s.Access.Complete(m.Steps[i].Command)
		}
		switch i := slices.IndexFunc(s.Open, func(o message) bool { return o.about(f) && (o.Addr == f.Addr || f.Level != diagnose.Critical) }); {
		case i < 0:
			s.Open, s.Queue = append(s.Open, m), append(s.Queue, m)
		case !slices.Contains(s.Open[i].Told, m.Rule), m.Level == diagnose.Critical && s.Open[i].Level != m.Level:
			m.ID, m.SinceMS, m.Told = s.Open[i].ID, s.Open[i].SinceMS, append(m.Told, s.Open[i].Told...)
			s.Open[i], s.Queue = m, append(s.Queue, m)
		}
	}
}

// resolve queues a message for each incident that has ended.
func (s *sender) resolve(p *diagnose.ClusterReport) {
	absent := map[string]int64{}
	s.Open = slices.DeleteFunc(s.Open, func(m message) bool {
		if m.about(p.TopFinding) || slices.ContainsFunc(p.Also, m.about) {
			return false
		}
		absent[m.ID] = cmp.Or(s.absent[m.ID], p.AtMS)
		if p.AtMS-absent[m.ID] < overAfter {
			return false
		}
		m.Status, m.AtMS, m.Details, m.Steps = resolved, absent[m.ID], []string{}, []step{}
		s.Queue = append(s.Queue, m)
		return true
	})
	s.absent, s.Open = absent, s.Open[max(0, len(s.Open)-maxKept):]
}

// deliver posts the oldest message if it is time.
func (s *sender) deliver(ctx context.Context, now int64) {
	for len(s.Queue) > maxKept || len(s.Queue) > 0 && now-s.Queue[0].AtMS > staleAfter {
		s.Logger.Error("gave up an alert that alert-url did not take", "title", s.Queue[0].Title)
		s.Queue = s.Queue[1:]
	}
	if len(s.Queue) == 0 || time.Now().Before(s.next) {
		return
	}
	taken, wait := s.post(ctx, s.Queue[0])
	if taken {
		s.Queue, s.gap = s.Queue[1:], 0
	} else {
		s.gap = min(max(2*s.gap, postGap), maxGap)
	}
	s.next = time.Now().Add(max(s.gap, postGap, wait))
}

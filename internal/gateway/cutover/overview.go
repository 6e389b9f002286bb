package cutover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Overview is the state of a move.
type Overview struct {
	Window   controlapi.Window `json:"window"`
	Proxies  []ProxyStatus     `json:"proxies,omitempty"`
	Old      []OldServer       `json:"old,omitempty"`
	Problems []string          `json:"problems,omitempty"`
	// Pending is what step 4 would break. At step 3 that is no problem: the copy is yet to come.
	Pending []string `json:"pending,omitempty"`
}

// OldServer counts the writes, other than deletes, that a server got while it was watched.
type OldServer struct {
	Addr     string           `json:"addr"`
	Writes   int64            `json:"writes"`
	Commands map[string]int64 `json:"commands"`
}

// Overview asks the cluster and the proxies, and watches the old servers for a while.
func (f Fleet) Overview(ctx context.Context, c *importer.Cluster, old []importer.Source, span time.Duration) (*Overview, error) {
	w, err := c.Window(ctx)
	if err != nil {
		return nil, err
	}
	o := &Overview{Window: w.Window}
	o.Proxies, err = f.Status(ctx)
	if err == nil && len(old) > 0 {
		o.Old, err = watch(ctx, old, span)
	}
	o.findProblems()
	if err != nil {
		return o, err
	}
	return o, f.lookAhead(ctx, o)
}

// lookAhead adds what the next step that can break something would break.
func (f Fleet) lookAhead(ctx context.Context, o *Overview) error {
	var early, copying []ProxyStatus
	for _, p := range o.Proxies {
		if p.Step.Step < writesNew {
			early = append(early, p)
		} else if p.Step.Step == writesNew {
			copying = append(copying, p)
		}
	}
	for _, step := range []int{writesNew, readsOnlyNew} {
		lines, err := f.hazards(ctx, early, step)
		if err != nil {
			return err
		}
		o.Problems = append(o.Problems, lines...)
	}
	var err error
	o.Pending, err = f.hazards(ctx, copying, readsOnlyNew)
	return err
}

func watch(ctx context.Context, old []importer.Source, span time.Duration) (servers []OldServer, err error) {
	before := make([]map[string]int64, len(old))
	for i, source := range old {
		server, ok := source.(*importer.Redis)
		if !ok {
			return nil, fmt.Errorf("%s: only Redis servers can be watched for writes", source)
		}
		if before[i], err = server.Writes(ctx); err != nil {
			return nil, err
		}
	}
	await.Sleep(ctx, span)
	for i, source := range old {
		after, err := source.(*importer.Redis).Writes(ctx)
		if err != nil {
			return nil, err
		}
		s := OldServer{Addr: source.String(), Commands: map[string]int64{}}
		for name, calls := range after {
			calls -= before[i][name]
			if calls > 0 {
				s.Commands[name], s.Writes = calls, s.Writes+calls
			}
		}
		servers = append(servers, s)
	}
	return servers, nil
}

// bypassing counts a server's writes without the changes of TTLs, if the proxies send it such.
func (o *Overview) bypassing(s OldServer) int64 {
	writes := s.Writes
	if slices.ContainsFunc(o.Proxies, func(p ProxyStatus) bool { return p.OldExpires > 0 }) {
		for _, id := range command.With(command.ChangesTTL) {
			writes -= s.Commands[command.ByID(id).Name]
		}
	}
	return writes
}

func (o *Overview) findProblems() {
	note := func(when bool, format string, args ...any) {
		if when && len(o.Proxies) > 0 {
			o.Problems = append(o.Problems, fmt.Sprintf(format, args...))
		}
	}
	lowest, highest := LastStep, 0
	for _, p := range o.Proxies {
		lowest, highest = min(lowest, p.Step.Step), max(highest, p.Step.Step)
		note(p.Step.Step == 3 && o.Window.ID != 0 && o.Window.ReadyMS-controlapi.Settle.Milliseconds() < p.SwitchedMS,
			"the window was opened before %s reached step 3, so keys written until then are not copied; run `ringcache import window`", p.Addr)
		note(p.Undecided, "%s serves nothing, because the cluster has not told it the step; check that it reaches the cluster", p.Addr)
		note(p.Unsaved, "the cluster has not saved the step of %s, so a restart would undo it; see that proxy's log", p.Addr)
		note(p.Spooled > 0, "%s is still repeating %d deletes; check that it reaches both sides", p.Addr, p.Spooled)
		note(p.RefusedSelects > 0, "%s has refused SELECT %d times; give both sides the databases that its clients ask for", p.Addr, p.RefusedSelects)
		note(p.LostDeletes > 0, "%s has given up %d deletes; their clients got errors", p.Addr, p.LostDeletes)
	}
	note(highest-lowest > 1, "proxies are at steps %d and %d, so old values can be read; was one left out of --proxy?", lowest, highest)
	note(lowest == 3 && o.Window.Slots < ring.Slots,
		"the window is closed in %d slots, where nothing is copied; run `ringcache import window`", ring.Slots-o.Window.Slots)
	note(lowest == LastStep && o.Window.Slots > 0, "the window still takes memory; run `ringcache import window --close`")
	for _, s := range o.Old {
		note(lowest >= 3 && o.bypassing(s) > 0, "a client writes to %s past the proxies; find it with CLIENT LIST or MONITOR there", s.Addr)
	}
}

package node

import (
	"cmp"
	"fmt"
	"io/fs"
	"math"
	"runtime"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	// namedClients is how many hosts an event names.
	namedClients = 3
	// busyCommands between two judgements tell a node that its clients overload from one on a slow machine.
	busyCommands = 5000
)

// strainReporter records the events that explain a slow node. It belongs to the sampler of history.
type strainReporter struct {
	strain   selfcheck.Strain
	heaviest func(most int) []server.ClientLoad
	record   func(event.Event)

	overloaded bool
	commands   int64 // at the last judgement
	wasShort   bool
	reported   time.Time
}

func (n *Node) newStrainReporter(root fs.FS) *strainReporter {
	cores := min(cmp.Or(n.o.Loops, runtime.GOMAXPROCS(0)), runtime.NumCPU())
	heaviest := func(most int) []server.ClientLoad {
		if !n.active.Load() || n.front == nil {
			return nil
		}
		return n.front.TakeHeaviest(most)
	}

	return &strainReporter{strain: selfcheck.Strain{Root: root, Cores: float64(cores)}, heaviest: heaviest, record: n.Record}
}

// look takes the totals of a row of history.
func (r *strainReporter) look(now time.Time, v *history.Values) {
	short, judged := r.strain.Look(now, time.Duration(v[history.CPU])*time.Microsecond, time.Duration(v[history.Stall])*time.Microsecond)
	if !judged {
		return
	}

	r.overloaded = (short.Serious() || short.Delayed) && v[history.Commands]-r.commands >= busyCommands
	r.commands = v[history.Commands]

	lasts := r.wasShort
	r.wasShort = short.Serious()
	if !r.wasShort {
		return
	}

	// The first counts of a shortage reach back before it, and would blame the oldest clients.
	clients := r.heaviest(namedClients)
	if !lasts || now.Sub(r.reported) < event.StrainEveryMS*time.Millisecond {
		return
	}
	r.reported = now

	if short.Quota > 0 {
		r.record(event.New(event.Throttled, math.Round(1000*short.Quota)))
	}
	if len(clients) == 0 {
		return
	}

	names := make([]string, len(clients))
	for i, c := range clients {
		names[i] = fmt.Sprintf("%s (%.0f%%, %d)", c.Host, 100*c.Share, c.Connections)
	}
	heavy := event.New(event.HeavyClients, strings.Join(names, ", "))
	if short.Saturated {
		heavy = heavy.Because(event.CauseSaturated)
	}
	r.record(heavy)
}

// Package missreason owns the answer to "why did this key miss?". An Inspector says what one node knows
// about a key, and Judge weighs the testimony of all members.
//
// It never changes an entry, opens a connection or starts a goroutine. Any goroutine may call it.
package missreason

import (
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// maxGone is how many former members an inspector remembers.
const maxGone = 64

// Evidence is what one member knows about a key: the reply to RC.RING WHY. Times are Unix ms, and
// processes are named by ProcessOf. The first three groups follow engine.Trace.
type Evidence struct {
	Serving  bool   `json:"serving"`
	Present  bool   `json:"present"`
	Withheld bool   `json:"withheld"`
	Awaited  bool   `json:"awaited"`
	Size     int    `json:"size"`
	Deadline int64  `json:"deadline"`
	Type     string `json:"type"` // of a collection

	Cause     string `json:"cause"`
	Reason    string `json:"reason"`
	At        int64  `json:"at"`
	Wholesale bool   `json:"wholesale"` // the record is about all keys
	Ghost     bool   `json:"ghost"`

	Horizon int64  `json:"horizon"`
	Mostly  string `json:"mostly"` // the cause of most of the forgotten departures, if there is one

	Started int64   `json:"started"`
	Holders []int64 `json:"holders"` // the latest processes that had the slot before
	Loss    Loss    `json:"loss"`
	Gone    []Gone  `json:"gone"` // the oldest first

	OtherDBs []int  `json:"other_dbs"` // in which it has or remembers a key of that name
	State    string `json:"state"`     // a handoff.State
}

// Loss says that a holder of the slot vanished with its entries.
type Loss struct {
	Process int64 `json:"process"`
	At      int64 `json:"at"` // 0: none did
	Copied  bool  `json:"copied"`
}

// Gone is a process that was a member. Its records went with it.
type Gone struct {
	Process int64  `json:"process"`
	Addr    string `json:"addr"`
	At      int64  `json:"at"`
}

// ProcessOf names the process of a member.
func ProcessOf(m *topology.Member) int64 {
	return int64(handoff.Peer{ID: m.ID, Boot: m.Boot}.Process())
}

// Inspector testifies for one node.
type Inspector struct {
	eng      *engine.Engine
	barrier  *handoff.Runner
	transfer *transfer.Transfer
	started  int64

	mu   sync.Mutex
	view *topology.View
	gone []Gone
}

// NewInspector returns the inspector of a node that starts now.
func NewInspector(eng *engine.Engine, barrier *handoff.Runner, t *transfer.Transfer) *Inspector {
	return &Inspector{eng: eng, barrier: barrier, transfer: t, started: eng.Now()}
}

// Adopted notes which members a new View lacks.
func (w *Inspector) Adopted(v *topology.View) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := 0; w.view != nil && i < w.view.Len(); i++ {
		m := w.view.Member(i)
		if j, ok := v.Index(m.ID); !ok || v.Member(j).Boot != m.Boot {
			w.gone = append(w.gone[max(0, len(w.gone)+1-maxGone):], Gone{ProcessOf(m), m.Addr(), w.eng.Now()})
		}
	}
	w.view = v
}

// Inspect says what this node knows about a key, given by its name of package dbkey.
func (w *Inspector) Inspect(name []byte) Evidence {
	slot := w.eng.Sharding.Slot(dbkey.Key(name))
	t := evidenceOf(w.eng.Trace(slot, name))
	t.OtherDBs = w.otherDatabases(slot, name)
	t.State = w.barrier.Copies().State(slot).String()
	losses := []changes.Loss{w.transfer.CutOff(slot)}
	if h := w.barrier.Copies().History(slot); h != nil {
		t.Holders = holdersOf(h)
		losses = append(losses, h.Loss)
	}
	for _, l := range losses {
		if at := w.eng.Stamps().MillisOf(l.At); (l.Process != 0) && (at > t.Loss.At) {
			t.Loss = Loss{int64(l.Process), at, l.Copied}
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	t.Started, t.Gone = w.started, slices.Clone(w.gone)
	return t
}

// maxHolders bounds Evidence.Holders.
const maxHolders = 8

// holdersOf returns the latest processes that have served a slot, the oldest first.
func holdersOf(h *changes.History) (processes []int64) {
	for last := range h.Position().Dots() {
		process := int64(last.Writer.Process)
		if last.Stamp > last.Writer.Since { // the others only name a doubt
			processes = append(slices.DeleteFunc(processes, func(p int64) bool { return p == process }), process)
		}
	}
	return processes[max(len(processes)-maxHolders, 0):]
}

// otherDatabases looks in those that have keys, and in the usual ones, whose last key may have expired.
func (w *Inspector) otherDatabases(slot uint16, name []byte) (found []int) {
	asked, key := dbkey.Split(name)
	used := w.eng.Databases()

	for db := range dbkey.DB(dbkey.MaxDatabases) {
		if db >= dbkey.DefaultDatabases && !slices.ContainsFunc(used, func(d engine.DBStats) bool { return d.DB == db }) {
			continue
		}

		trace := w.eng.Trace(slot, dbkey.Name(db, key))
		remembered := trace.At != 0 && trace.Cause != engine.CauseCleared
		if db != asked && (trace.Present || trace.Withheld || remembered) {
			found = append(found, int(db))
		}
	}

	return found
}

func evidenceOf(tr engine.Trace) Evidence {
	t := Evidence{Serving: tr.Serving, Present: tr.Present, Withheld: tr.Withheld, Awaited: tr.Awaited, Size: tr.Size,
		Deadline: tr.Deadline, At: tr.At, Wholesale: tr.Cause == engine.CauseCleared, Ghost: tr.Ghost, Horizon: tr.Horizon}
	t.Cause, t.Reason = namesOf(tr.Cause)
	t.Type = exec.CollectionName(tr.Type)
	var all int64
	for _, n := range tr.Forgotten {
		all += n
	}
	if i := slices.IndexFunc(tr.Forgotten[:], func(n int64) bool { return 2*n > all }); i >= 0 && tr.Forgotten[engine.CauseCleared] == 0 {
		t.Mostly, _ = namesOf(engine.Cause(i))
	}
	return t
}

// The reasons that refine a cause, beside those of dropped entries.
const (
	tooLarge = "too_large"
	noMemory = "no_memory"
	copied   = "copied"
	noOwner  = "no_owner"
	moving   = "moving"
)

var names = [engine.CauseDropped][2]string{
	engine.CauseExpired:  {controlapi.WhyExpired},
	engine.CauseEvicted:  {controlapi.WhyEvicted},
	engine.CauseDeleted:  {controlapi.WhyDeleted},
	engine.CauseFlushed:  {controlapi.WhyFlushed},
	engine.CauseCleared:  {controlapi.WhyFlushed},
	engine.CauseTooLarge: {controlapi.WhyRefused, tooLarge},
	engine.CauseNoMemory: {controlapi.WhyRefused, noMemory},
}

func namesOf(c engine.Cause) (cause, reason string) {
	if c < engine.CauseDropped {
		return names[c][0], names[c][1]
	}
	reason, _ = handoff.Reason(c - engine.CauseDropped).Explain()
	return controlapi.WhyDropped, reason
}

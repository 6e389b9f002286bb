package cutover

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The proxies see all traffic, so they count the requests that work now and would not at a later step.

// The first step that uses both sides, the first that writes to the cluster, and the first that does
// not read the old cache.
const usesBoth, writesNew, readsOnlyNew = 1, 3, 4

const (
	// maxFindings bounds the kinds of requests that are counted, and maxExample an example in bytes.
	maxFindings, maxExample = 256, 100
)

type findingKind uint8

const (
	foreignWrite findingKind = iota
	foreignRead
	spansSlots
	largeValue
	longKey
	scriptCalls
	scriptHidesKeys
	unfitRead
	noLatch
	lacksDatabase
	swaps
	scriptSelects
)

// warnings has the step that breaks each kind, and its text. A %s stands for finding.name.
var warnings = [...]struct {
	step int
	text string
}{
	foreignWrite:    {writesNew, "%s will fail, because ring-cache lacks that command; give these keys another home"},
	foreignRead:     {readsOnlyNew, "%s will fail, because ring-cache lacks that command; give these keys another home"},
	spansSlots:      {writesNew, "%s with keys in several slots will fail with CROSSSLOT; give the keys one {hash tag}, for scripts in their prefix (docs/develop/frameworks.md#scripts-across-keys), or move to a single node"},
	largeValue:      {writesNew, "writes will fail whose values are too large; raise the nodes' max-value"},
	longKey:         {writesNew, "writes will fail whose keys have more than %s bytes; shorten them"},
	scriptCalls:     {writesNew, "scripts that call %s will fail, because ring-cache lacks that command"},
	scriptHidesKeys: {writesNew, "scripts that call %s without declaring keys will miss what has not moved; pass the keys as KEYS"},
	unfitRead:       {readsOnlyNew, "reads will miss keys that cannot leave the old cache (%s)"},
	noLatch:         {writesNew, "changes to keys that are on the other side will fail; allow ring|latch for the proxy's user"},
	lacksDatabase:   {usesBoth, "writes in database %s will fail, because the cluster lacks it; raise databases on its nodes"},
	swaps:           {usesBoth, "SWAPDB will fail, because the two sides cannot swap at one moment"},
	scriptSelects:   {usesBoth, "scripts that call %s can leave old values on the other side; let the connection select the database"},
}

type finding struct {
	kind findingKind
	name string
}

// forecast is what a proxy has seen since it started.
type forecast struct {
	largest        atomic.Int64 // of the values that were too large
	highestDB      atomic.Int64 // that the cluster lacked
	refusedSelects atomic.Int64
	notified       atomic.Bool // a client has subscribed to keyspace notifications

	mu   sync.Mutex
	seen map[finding]*controlapi.Hazard
}

// note counts a request. The first example stays.
func (f *forecast) note(what finding, example []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	h := f.seen[what]
	if h == nil {
		if len(f.seen) == maxFindings {
			return
		}
		w := warnings[what.kind]
		h = &controlapi.Hazard{Step: w.step, Text: strings.Replace(w.text, "%s", what.name, 1), Example: exampleOf(example)}
		f.seen[what] = h
	}
	h.Count++
	h.LastMS = time.Now().UnixMilli()
}

func exampleOf(text []byte) string {
	text = importer.Shown(text)
	return string(text[:min(len(text), maxExample)])
}

// Observe implements proxy.Plan.
func (p *Plan) Observe(c proxy.Command, severalSlots bool) {
	switch id := c.Spec.ID; {
	case id == command.Select:
		p.forecast.refusedSelects.Add(1)
	case id == command.Subscribe || id == command.PSubscribe:
		if bytes.HasPrefix(c.Args[1], []byte("__key")) {
			p.forecast.notified.Store(true)
		}
	case severalSlots && id == command.Exec:
		p.forecast.note(finding{spansSlots, "a transaction"}, firstKey(c))
	case severalSlots:
		p.forecast.note(finding{spansSlots, strings.ToUpper(c.Spec.Name)}, firstKey(c))
	}
	p.observe(c, false)
	p.observeDatabases(c.DB, c)
	for _, queued := range c.Queued {
		p.observeDatabases(0, queued)
		p.observe(queued, true)
	}
}

func (p *Plan) observe(c proxy.Command, queued bool) {
	switch id, w := c.Spec.ID, p.window.Load(); {
	case id == command.None, w.MaxValue > 0 && w.MaxCollection == 0 && onCollection(c.Spec):
		kind := foreignWrite
		if c.Spec.Flags.Has(command.ReadOnly) && !queued {
			kind = foreignRead
		}
		p.forecast.note(finding{kind, strings.ToUpper(c.Spec.FullName())}, firstKey(c))
	case id.Is(command.Script) || id == command.ScriptLoad || id == command.ScriptFlush:
		p.observeScript(c)
	case id == command.Restore: // its payload may be a whole collection
	case id == command.SetRange || id == command.SetBit:
		offset, _ := strconv.ParseInt(string(c.Args[2]), 10, 40)
		if id == command.SetBit {
			offset /= 8
		}
		p.observeSize(c.Args[1], offset+int64(len(c.Args[3])))
	case c.Spec.Flags.Has(command.Write) && len(c.Args) > max(c.Spec.FirstKey, 2):
		largest := slices.MaxFunc(c.Args[2:], func(a, b []byte) int { return len(a) - len(b) })
		p.observeSize(c.Args[max(c.Spec.FirstKey, 1)], int64(len(largest)))
	}
}

// observeSize notes a write whose key or value the cluster would refuse.
func (p *Plan) observeSize(key []byte, size int64) {
	switch w, f := p.window.Load(), &p.forecast; {
	case w.MaxValue == 0:
	case size > int64(w.MaxValue):
		f.largest.Store(max(f.largest.Load(), size))
		f.note(finding{kind: largeValue}, key)
	case len(key) > w.MaxKey:
		f.note(finding{longKey, strconv.Itoa(w.MaxKey)}, key)
	}
}

// firstKey returns a key of the command, or nil.
func firstKey(c proxy.Command) []byte {
	var first [1]int
	if keys := c.Spec.AppendKeys(first[:0], c.Args); len(keys) > 0 {
		return c.Args[keys[0]]
	}
	for _, queued := range c.Queued {
		if key := firstKey(queued); key != nil {
			return key
		}
	}
	return nil
}

// check answers RING STEP CHECK: what going to a step would break. With keys it also looks for those
// that the step would leave behind, which is the same for all proxies.
func (p *Plan) check(do proxy.Do, to int, keys bool) (hazards []controlapi.Hazard) {
	from, w := int(p.step.Load()), p.askWindow(do, true)
	if to > from {
		hazards = p.forecast.breakingAt(to, w)
	}
	switch {
	case to == writesNew && from < to:
		hazards = slices.Concat(hazards, p.unknownScripts(do), p.silentNotifications(do))
	case keys && to == readsOnlyNew && from == writesNew:
		hazards = append(hazards, leftInOld(do, w)...)
	case keys && to == 1 && from == 2:
		hazards = append(hazards, leftInNew(do)...)
	}
	return hazards
}

// breakingAt leaves out what was too large for a limit that has been raised since.
func (f *forecast) breakingAt(step int, w *importer.Window) (hazards []controlapi.Hazard) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fits := f.largest.Load() <= int64(w.MaxValue)
	for what, h := range f.seen {
		mended := fits && what.kind == largeValue || what.kind == lacksDatabase && f.highestDB.Load() < int64(w.Databases)
		if h.Step == step && !mended {
			hazards = append(hazards, *h)
		}
	}
	slices.SortFunc(hazards, func(a, b controlapi.Hazard) int { return cmp.Compare(a.Text, b.Text) })
	return hazards
}

// silentNotifications compares the two sides' notify-keyspace-events, if a client listens to them.
func (p *Plan) silentNotifications(do proxy.Do) []controlapi.Hazard {
	if !p.forecast.notified.Load() {
		return nil
	}
	setting := func(side proxy.Side) (flags string, known bool) {
		reply := do(side, []proxy.Command{newCommand([]byte("CONFIG"), []byte("GET"), []byte("notify-keyspace-events"))})[0]
		v, _ := reply.Find("notify-keyspace-events")
		return strings.ReplaceAll(v.Text(), "A", "g$xelshz"), v.Kind == resp.Bulk
	}
	old, oldKnown := setting(proxy.Old)
	ours, known := setting(proxy.New)
	lacking := strings.ContainsFunc(old, func(flag rune) bool {
		return strings.ContainsRune("KEg$xelshznm", flag) && !strings.ContainsRune(ours, flag)
	})
	if known && (lacking || !oldKnown && ours == "") {
		return []controlapi.Hazard{{Step: writesNew, Text: "keyspace notifications will stop; give the nodes the old cache's notify-keyspace-events", Example: old}}
	}
	return nil
}

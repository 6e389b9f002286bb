package controlapi

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Plan says what the change would move, given the members and what their slots hold.
func (p *Proposal) Plan(nodes []Node, all *SlotContents) Plan {
	v := p.from
	out := Plan{Change: p.change, Exact: p.exact, Moves: []Move{}, Warnings: []string{}, Notes: planNotes(p, nodes)}
	flows := map[[2]topology.NodeID]*Move{}
	moving := map[topology.NodeID]int64{} // keys that leave an owner
	var keys int64
	for _, c := range all.Counts {
		keys += c.Keys
	}
	for _, m := range topology.Diff(v, p.view).Moves {
		pair := [2]topology.NodeID{m.From, m.To}
		f := flows[pair]
		if f == nil {
			f = &Move{From: idText(m.From), To: idText(m.To), FromAddr: AddrIn(v, m.From), ToAddr: AddrIn(p.view, m.To)}
			flows[pair] = f
		}
		for s := int(m.First); s <= int(m.Last); s++ {
			c := all.Counts[s]
			f.Slots++
			f.Keys += c.Keys
			f.Bytes += c.Bytes
			moving[m.From] += c.Keys
		}
	}
	for _, pair := range slices.SortedFunc(maps.Keys(flows), func(a, b [2]topology.NodeID) int {
		return cmp.Or(a[0].Compare(b[0]), a[1].Compare(b[1]))
	}) {
		f := flows[pair]
		out.Moves = append(out.Moves, *f)
		out.Slots += f.Slots
		out.Keys += f.Keys
		out.Bytes += f.Bytes
	}
	if keys > 0 {
		out.Share = float64(out.Keys) / float64(keys)
	}
	planNodes(&out, v, p, all, nodes)
	planClasses(&out, nodes)
	planTime(&out, nodes)
	planDrains(&out, p.view, nodes)
	planCurves(&out, p, all)
	planOrigin(&out, nodes, moving)
	if p.view.Len() > v.Len() {
		out.Notes = append(out.Notes, sizeNotes(p.view)...)
	}
	for _, addr := range all.Lacking {
		out.Warnings = append(out.Warnings, addr+" does not answer: what it holds is not counted")
	}
	if p.view.Owned() == 0 {
		out.Warnings = append(out.Warnings, "nobody would own any slot")
	}
	return out
}

// planNotes says where the weights come from that are not as configured, and how long
// the planned ones last.
func planNotes(p *Proposal, nodes []Node) []string {
	notes := []string{}
	for i := range nodes {
		e := &nodes[i]
		id, err := topology.ParseNodeID(e.ID)
		weight, planned := p.weighs[id]
		f := &e.Figures
		note := weightNote(e)
		switch {
		case err != nil || !e.Answers || f.WeightOrigin == "":
			continue
		case !planned:
		case weight == f.WeightConfigured:
			note = fmt.Sprintf("%s gets the weight of its configuration, %g", e.Addr, weight)
		case f.WeightKeeps:
			note = fmt.Sprintf("%s has the weight of its configuration, %g, at the moment; %g is kept in its data directory, until its configuration says something else", e.Addr, f.WeightConfigured, weight)
			if f.WeightOrigin != WeightConfigured {
				note = fmt.Sprintf("%s; %g takes its place", weightNote(e), weight)
			}
		default:
			note = fmt.Sprintf("%s has no data directory: it has %g until it restarts, then the weight of its configuration, %g", e.Addr, weight, f.WeightConfigured)
		}
		if note != "" {
			notes = append(notes, note)
		}
	}
	return notes
}

func idText(id topology.NodeID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}

// AddrIn is the address of a member of a View; a planned one may have none.
func AddrIn(v *topology.View, id topology.NodeID) string {
	i, ok := v.Index(id)
	switch {
	case !ok:
		return ""
	case v.Member(i).Port == 0:
		return v.Member(i).Host
	}
	return v.Member(i).Addr()
}

// planNodes adds the members before and after, and warns of those whose memory
// would not hold what comes.
func planNodes(out *Plan, v *topology.View, p *Proposal, all *SlotContents, nodes []Node) {
	limits := map[string]int64{}
	for i := range nodes {
		limits[nodes[i].ID] = nodes[i].Figures.MemoryLimit
	}
	ids := map[topology.NodeID]bool{}
	for _, view := range []*topology.View{v, p.view} {
		for i := range view.Len() {
			ids[view.Member(i).ID] = true
		}
	}
	sums := func(view *topology.View, id topology.NodeID) (slots int, keys, bytes int64) {
		i, ok := view.Index(id)
		if !ok {
			return 0, 0, 0
		}
		for s := range uint16(ring.Slots) {
			if view.Owner(s) == i {
				slots++
				keys += all.Counts[s].Keys
				bytes += all.Counts[s].Bytes
			}
		}
		return slots, keys, bytes
	}
	for _, id := range slices.SortedFunc(maps.Keys(ids), topology.NodeID.Compare) {
		e := PlanNode{ID: id.String(), Addr: cmp.Or(AddrIn(p.view, id), AddrIn(v, id)), MemoryLimit: limits[id.String()]}
		e.SlotsBefore, e.KeysBefore, e.BytesBefore = sums(v, id)
		e.SlotsAfter, e.KeysAfter, e.BytesAfter = sums(p.view, id)
		if e.MemoryLimit > 0 && e.BytesAfter > e.MemoryLimit && e.BytesAfter > e.BytesBefore {
			out.KeysEvicted += int64(math.Ceil(float64(e.KeysAfter) * float64(e.BytesAfter-e.MemoryLimit) / float64(e.BytesAfter)))
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s would get %s with a limit of %s: it would evict", e.Addr, bytesize.Format(e.BytesAfter), bytesize.Format(e.MemoryLimit)))
		}
		out.Nodes = append(out.Nodes, e)
	}
}

// What a node reports as its limits, per second and source, while warm-rate and warm-bytes are auto.
const (
	NoKeysLimit  = 10_000_000
	NoBytesLimit = min(1<<40, math.MaxInt)
)

// What a plan expects of a transfer without limits, per second: about what busy nodes reach.
const (
	expectedKeys  = 100_000
	expectedBytes = 100 << 20
	// expectedOfNode is the keys of all transfers of one node, which share its time.
	expectedOfNode = 2 * expectedKeys
)

// planTime is how long the transfers take: each taker draws from each source at the
// rates in force, so the longest pair decides.
func planTime(out *Plan, nodes []Node) {
	for i := range nodes {
		if f := &nodes[i].Figures; nodes[i].Answers && f.Transfers {
			out.KeysLimit, out.BytesLimit = f.KeysLimit, f.BytesLimit
			out.Adaptive = f.KeysLimit == NoKeysLimit
			if out.Adaptive {
				out.KeysLimit = expectedKeys
			}
			if f.BytesLimit == NoBytesLimit {
				out.BytesLimit = expectedBytes
			}
			if f.Paused {
				out.Warnings = append(out.Warnings, nodes[i].Addr+" has paused its migrations")
			}
		}
	}
	var seconds float64
	for i := range out.Moves {
		seconds = max(seconds, out.seconds(&out.Moves[i]))
	}
	if out.Adaptive {
		seconds = max(seconds, float64(out.keysOfBusiest())/expectedOfNode)
	}
	out.DurationMS = int64(seconds * 1000)
}

// keysOfBusiest is the most keys that one node gives and takes.
func (p *Plan) keysOfBusiest() (most int64) {
	keys := map[string]int64{}
	for _, m := range p.Moves {
		if m.From != "" && m.To != "" {
			keys[m.From] += m.Keys
			keys[m.To] += m.Keys
			most = max(most, keys[m.From], keys[m.To])
		}
	}

	return most
}

// seconds is how long one move takes.
func (p *Plan) seconds(m *Move) (s float64) {
	if m.From == "" || m.To == "" {
		return 0
	}
	if p.KeysLimit > 0 {
		s = float64(m.Keys) / p.KeysLimit
	}
	if p.BytesLimit > 0 {
		s = max(s, float64(m.Bytes)/p.BytesLimit)
	}
	return s
}

// planDrains counts the keys that leaving members would not hand over in their time.
func planDrains(out *Plan, after *topology.View, nodes []Node) {
	for i := range nodes {
		e := &nodes[i]
		if _, err := FindMember(after, e.ID); err == nil {
			continue
		}
		// A member that does not tell its limit has a version whose default is a minute.
		limit := cmp.Or(time.Duration(e.Figures.DrainLimitMS)*time.Millisecond, time.Minute)
		var lost int64
		for j := range out.Moves {
			m := &out.Moves[j]
			switch s := out.seconds(m); {
			case m.From != e.ID:
			case m.To == "":
				out.KeysLost += m.Keys
			case s > limit.Seconds():
				lost += int64(float64(m.Keys) * (1 - limit.Seconds()/s))
			}
		}
		out.KeysLost += lost
		if lost > 0 {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s would drop up to %d keys when its drain-timeout of %v is over: raise the pace with `ringcache migrate rate`, or give it weight 0 first",
				e.Addr, lost, limit))
		}
	}
}

// planOrigin estimates the misses: reads are spread over a node's keys as their
// number is, since hits are not counted for each slot.
func planOrigin(out *Plan, nodes []Node, moving map[topology.NodeID]int64) {
	o := &out.Origin
	follows, held := false, int64(0)
	for i := range nodes {
		f := &nodes[i].Figures
		follows = follows || f.Transfers
		held += f.Keys
		o.HitsPerSecond += f.HitsPerSecond
		o.Now += f.MissesPerSecond
		id, err := topology.ParseNodeID(nodes[i].ID)
		keys := moving[id]
		if err == nil && f.Keys > 0 {
			o.Moving += f.HitsPerSecond * min(float64(keys)/float64(f.Keys), 1)
		}
	}
	if o.ByCurve {
		o.After = max(0, o.Now+(o.Now+o.HitsPerSecond)*(o.HitRatioNow-o.HitRatioAfter))
	}
	o.Worst = o.Now + o.Moving
	o.Expected = o.Worst
	if !follows {
		return
	}
	gone := out.KeysLost + out.KeysEvicted
	o.Expected = max(o.Now, o.After)
	if o.ByCurve { // which knows that the coldest keys are evicted
		gone = out.KeysLost
	}
	if held > 0 {
		o.Expected += o.HitsPerSecond * min(float64(gone)/float64(held), 1)
		o.Expected = min(o.Expected, o.Now+o.HitsPerSecond)
	}
	o.Worst = max(o.Worst, o.Expected)
}

const (
	// longTable is the number of ranges from which a plan advises fewTokens: about 300 KB of CLUSTER SLOTS.
	longTable = 3000
	fewTokens = 32
	// largeCluster is the number of members beyond which a plan advises several clusters.
	largeCluster = 50
)

// sizeNotes advises on a cluster that has grown to a View.
func sizeNotes(v *topology.View) (notes []string) {
	if p := v.Params(); p.Placement == ring.NameRing && p.Tokens >= 2*fewTokens && len(v.Ranges()) >= longTable {
		notes = append(notes, fmt.Sprintf("clients will read %d slot ranges at each refresh; a new cluster with tokens: %d has far fewer, "+
			"but moves more keys in a join; see `ringcache placement --nodes %d --tokens %[2]d`", len(v.Ranges()), fewTokens, v.Len()))
	}
	if v.Len() > largeCluster {
		notes = append(notes, fmt.Sprintf("every member takes part in each change; beyond %d nodes, consider several clusters", largeCluster))
	}

	return notes
}

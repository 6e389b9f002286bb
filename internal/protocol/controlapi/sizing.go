package controlapi

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Sizing is the reply to RING MEMORY: what the cluster would have done with other amounts of memory.
type Sizing struct {
	ReadsPerSecond float64      `json:"reads_per_second"`
	Points         []CurvePoint `json:"points"` // by rising memory; empty if nothing was read
	Nodes          []NodeCurve  `json:"nodes"`
	Silent         []string     `json:"silent"` // members that do not answer, or whose release has no curve
}

// CurvePoint is one point of a miss-ratio curve.
type CurvePoint struct {
	Factor          float64 `json:"factor"` // of the present memory limit
	Memory          int64   `json:"memory"` // 0: there is no limit
	HitRatio        float64 `json:"hit_ratio"`
	MissesPerSecond float64 `json:"misses_per_second"`
}

// NodeCurve is the miss-ratio curve of one member.
type NodeCurve struct {
	ID             string       `json:"id"`
	Addr           string       `json:"addr"`
	CoversMS       int64        `json:"covers_ms"` // until now
	Reads          int64        `json:"reads"`
	ReadsPerSecond float64      `json:"reads_per_second"`
	SampledKeys    int          `json:"sampled_keys"` // 0 while its memory is too empty to matter
	Points         []CurvePoint `json:"points"`

	Booked  []Booking `json:"booked"`        // memory beside the entries
	Outside int64     `json:"outside_bytes"` // what the entries give up for it
}

// Booking is the memory that a member holds for one purpose.
type Booking struct {
	Purpose string `json:"purpose"`
	Bytes   int64  `json:"bytes"`
}

// SumCurves adds the curves of members up: each point is for all of them having that part of their memory.
func SumCurves(nodes []NodeCurve, silent []string) Sizing {
	slices.SortFunc(nodes, func(a, b NodeCurve) int { return cmp.Compare(a.Addr, b.Addr) })
	out := Sizing{Nodes: nodes, Silent: silent}
	var factors []CurvePoint
	for i := range nodes {
		out.ReadsPerSecond += nodes[i].ReadsPerSecond
		if nodes[i].Reads > 0 {
			factors = nodes[i].Points
		}
	}
	for _, at := range factors {
		p := CurvePoint{Factor: at.Factor}
		for i := range nodes {
			n := &nodes[i]
			p.Memory += int64(at.Factor * float64(PointAt(n.Points, 1).Memory))
			p.MissesPerSecond += n.ReadsPerSecond * (1 - PointAt(n.Points, at.Factor).HitRatio)
		}
		p.HitRatio = 1 - p.MissesPerSecond/out.ReadsPerSecond
		out.Points = append(out.Points, p)
	}
	return out
}

// OfPrimary leaves the replicas of an unsharded cluster out of the sums, since their memory is no further room for keys.
func (s Sizing) OfPrimary(id string) Sizing {
	primary := slices.DeleteFunc(slices.Clone(s.Nodes), func(n NodeCurve) bool { return n.ID != id })

	out := SumCurves(primary, s.Silent)
	out.Nodes = s.Nodes

	return out
}

// PointAt reads a curve at any factor. More memory than at its last point gains nothing; less than at
// its first loses hits in proportion.
func PointAt(points []CurvePoint, factor float64) CurvePoint {
	if len(points) == 0 {
		return CurvePoint{Factor: factor}
	}
	var below CurvePoint
	if first := points[0]; first.HitRatio < 1 {
		below.MissesPerSecond = first.MissesPerSecond / (1 - first.HitRatio)
	}
	for _, above := range points {
		if factor <= above.Factor {
			part := (factor - below.Factor) / (above.Factor - below.Factor)
			mix := func(a, b float64) float64 { return a*(1-part) + b*part }
			return CurvePoint{Factor: factor, Memory: int64(math.Round(mix(float64(below.Memory), float64(above.Memory)))),
				HitRatio: mix(below.HitRatio, above.HitRatio), MissesPerSecond: mix(below.MissesPerSecond, above.MissesPerSecond)}
		}
		below = above
	}
	return below
}

// WithCurves lets Plan predict the misses after the change from the members' miss-ratio curves.
func (p *Proposal) WithCurves(curves []NodeCurve) *Proposal {
	p.curves = curves
	return p
}

// planCurves predicts the hit ratio after the change. A member's memory is divided among its slots by
// their bytes, so a slot's part changes with its owner's limit and with what else that owner has. The
// curve of its present owner says what that does to its reads. A new member is taken to have the
// mean limit of the others. Without the curve of every member that has keys, nothing is predicted.
func planCurves(out *Plan, p *Proposal, all *SlotContents) {
	curves, members := map[string]*NodeCurve{}, map[string]*PlanNode{}
	for i := range p.curves {
		curves[p.curves[i].ID] = &p.curves[i]
	}
	var limits, limited float64
	for i := range out.Nodes {
		n := &out.Nodes[i]
		members[n.ID] = n
		if n.MemoryLimit > 0 {
			limits += float64(n.MemoryLimit)
			limited++
		}
	}
	var reads, hitsNow, hitsAfter float64
	for slot := range uint16(ring.Slots) {
		owner, count := p.from.OwnerMember(slot), all.Counts[slot]
		if owner == nil || count.Keys == 0 {
			continue
		}
		from, curve := members[owner.ID.String()], curves[owner.ID.String()]
		if curve == nil {
			return
		}
		part := curve.ReadsPerSecond * float64(count.Keys) / float64(from.KeysBefore)
		reads += part
		hitsNow += part * PointAt(curve.Points, 1).HitRatio
		next := p.view.OwnerMember(slot)
		if next == nil {
			continue
		}
		to := members[next.ID.String()]
		limit := float64(to.MemoryLimit)
		if _, member := p.from.Index(next.ID); !member && limited > 0 {
			limit = limits / limited
		}
		factor := math.Inf(1)
		switch {
		case limit == 0:
		case from.MemoryLimit == 0: // all that it holds is needed, for all that is known
			factor = min(limit/float64(to.BytesAfter), 1)
		default:
			factor = limit / float64(to.BytesAfter) / (float64(from.MemoryLimit) / float64(from.BytesBefore))
		}
		hitsAfter += part * PointAt(curve.Points, factor).HitRatio
	}
	if reads == 0 {
		return
	}
	o := &out.Origin
	o.ByCurve, o.HitRatioNow, o.HitRatioAfter = true, hitsNow/reads, hitsAfter/reads
}

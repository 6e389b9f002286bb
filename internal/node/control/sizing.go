package control

import (
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// sizing answers MEMORY.
func (s *Service) sizing() controlapi.Sizing {
	all := controlapi.SumCurves(curveTopic.Gather(s.o.Members, peer.None{}))
	if v := s.node.View(); v.Unsharded() && (v.Owner(0) >= 0) {
		return all.OfPrimary(v.OwnerID(0).String())
	}

	return all
}

// ownCurve is this node's miss-ratio curve.
func (s *Service) ownCurve() controlapi.NodeCurve {
	curve, limit, self := s.o.Engine.Curve(), s.o.Engine.Stats().MaxBytes, s.node.State().Self
	out := controlapi.NodeCurve{ID: s.o.ID.String(), Addr: self.Addr(), CoversMS: curve.Millis, Reads: curve.Reads,
		ReadsPerSecond: float64(curve.Reads) * 1000 / float64(max(curve.Millis, 1)), SampledKeys: curve.SampledKeys}
	for i, factor := range engine.CurveFactors() {
		hits := curve.HitRatios[i]
		out.Points = append(out.Points, controlapi.CurvePoint{Factor: factor, Memory: int64(factor * float64(limit)),
			HitRatio: hits, MissesPerSecond: out.ReadsPerSecond * (1 - hits)})
	}

	if s.o.Bookings != nil {
		out.Outside = s.o.Engine.Outside()
		for _, b := range s.o.Bookings() {
			out.Booked = append(out.Booked, controlapi.Booking(b))
		}
	}
	return out
}

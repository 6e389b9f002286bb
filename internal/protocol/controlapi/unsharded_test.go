package controlapi

import "testing"

func TestClassesOfAnUnshardedClusterAreOneNodes(t *testing.T) {
	member := func(role string, use ClassUse) Node {
		use.Name = "sessions"
		use.Quota = 100
		use.ReplicaQuota = 100

		return Node{Role: role, Figures: Figures{Classes: []ClassUse{use}}}
	}

	got := ClassesOf([]Node{
		member(RoleReplica, ClassUse{ReplicaBytes: 30}),
		member(RolePrimary, ClassUse{Bytes: 40}),
		member(RoleReplica, ClassUse{ReplicaBytes: 40}),
	}).Classes[0].Use

	if (got.Quota != 100) || (got.Bytes != 40) || (got.ReplicaQuota != 100) || (got.ReplicaBytes != 40) {
		t.Errorf("want 40 of 100 bytes for both the keys and the fullest replica, got %+v", got)
	}
}

func TestSizingOfAnUnshardedClusterIsThePrimarys(t *testing.T) {
	points := []CurvePoint{{Factor: 1, Memory: 64, HitRatio: 0.5}}
	curves := []NodeCurve{{ID: "a", Points: points}, {ID: "b", Reads: 10, ReadsPerSecond: 10, Points: points}}

	got := SumCurves(curves, nil).OfPrimary("b")
	if (len(got.Points) != 1) || (got.Points[0].Memory != 64) || (len(got.Nodes) != 2) {
		t.Errorf("want a curve for 64 bytes, and both nodes beside it, got %+v", got)
	}
}

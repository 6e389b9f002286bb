package controlapi

import (
	"strings"
	"testing"
)

func TestStatusSaidThatAllKeysHaveACopy(t *testing.T) {
	with := Figures{Keys: 30, Replicas: 1, AfterCrash: AfterCrashKeep, Copies: Copies{CopiedKeys: 30, MeasuredKeys: 30, CopiedReads: 9, MeasuredReads: 9}}
	without := Figures{Keys: 20, AfterCrash: AfterCrashKeep}

	for _, c := range []struct {
		status      Status
		keys, reads float64
		note        string
	}{
		{judged(with, without, with), 0.75, -1, "differ in replicas (0 on b; 1 on a and 1 more)"},
		{judged(with, with, with), 1, 1, ""},
		{judged(without, without, without), -1, -1, ""},
	} {
		if got := c.status.Copies; got.OfKeys() != c.keys || got.OfReads() != c.reads {
			t.Errorf("%+v, want shares of %v and %v", got, c.keys, c.reads)
		}

		notes := strings.Join(c.status.Notes, "\n")
		if !strings.Contains(notes, c.note) || strings.Contains(notes, "in replicas") != (c.note != "") {
			t.Errorf("%q, want %q", notes, c.note)
		}
	}
}

package main

import "testing"

func TestJudge(t *testing.T) {
	peer := result{Evicted: 10, PeakMiB: 500, Failed: 3}
	for own, fine := range map[result]bool{
		{Evicted: 15, PeakMiB: 176}: true,
		{Evicted: 16, PeakMiB: 150}: false,
		{PeakMiB: 177}:              false,
	} {
		if err := judge([]result{own, peer}, 128); (err == nil) != fine {
			t.Errorf("%+v: %v", own, err)
		}
	}
}

func TestFailedClientFailsTheRun(t *testing.T) {
	for failed := range 2 {
		if err := (result{Failed: failed}).clientFailure(); (err != nil) != (failed > 0) {
			t.Errorf("%d failed clients: %v", failed, err)
		}
	}
}

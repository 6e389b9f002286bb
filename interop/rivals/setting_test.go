package main

import (
	"io"
	"math"
	"strings"
	"testing"
)

func TestSeedsDrawWithinTheRangesAndAFlagChangesNothingElse(t *testing.T) {
	const seeds = 500
	small := 0
	orders := map[string]bool{}

	for seed := range uint64(seeds) {
		open := setting{Seed: seed, Machines: 3, Memory: 128, Replicas: 2, Varied: true, Locks: 900, Watch: 1e9}
		s := open.drawn()
		for _, err := range []error{within("row-size", s.RowSize, 100, 8000), within("zipf", s.Zipf, 0.7, 1.1),
			within("rate", s.Rate, 2000, 8000), within("writes", s.Writes, 5, 50), within("fits", s.Fits, 30, 250),
			within("login-bytes", s.LoginBytes, 1, 20), s.checkEvents()} {
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		if s.RowSize < 1000 {
			small++
		}
		orders[s.Events] = true

		open.Zipf = 1
		s.Zipf = 1
		open.Names = "words"
		s.Names = "words"
		if open.drawn() != s {
			t.Fatalf("-zipf and -names turn\n%v\ninto\n%v", s, open.drawn())
		}

		ours := newRequests(&s, 3, 0)
		theirs := newRequests(&s, 3, 0)
		for range 100 {
			if r := ours.next(); r != theirs.next() || r.number < 0 || r.number >= max(s.Rows, s.Logins) {
				t.Fatalf("seed %d: %v is out of range, or differs between the products", seed, r)
			}
		}
	}

	if small < seeds*2/3 || small == seeds || len(orders) < seeds*9/10 {
		t.Errorf("%d seeds drew %d orders, and small rows %d times", seeds, len(orders), small)
	}
}

func TestRanksFollowZipf(t *testing.T) {
	const draws = 200_000

	for _, exponent := range []float64{0.7, 1, 1.1} {
		var counts [1000]float64
		for i := range draws {
			counts[zipfRank(float64(i)/draws, len(counts), exponent)]++
		}

		if got := math.Log10(counts[9] / counts[99]); math.Abs(got-exponent) > 0.01 || counts[999] == 0 {
			t.Errorf("the exponent is %.3f, want %g; the last rank came %g times", got, exponent, counts[999])
		}
	}
}

func TestWorstLoadsFindABurst(t *testing.T) {
	p := period{Seconds: 60, counted: counted{Loads: []int{5: 300, 30: 200, 39: 200, 40: 100}}}
	if got := p.worstLoads(); got != 40 {
		t.Errorf("%g loads a second, want 40", got)
	}
}

func TestBadFlagsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"-events kill,flood":  `"flood"; choose from bulk`,
		"-events drain,drain": "put a join first",
		"-fits 75%":           "whole numbers",
		"-zipf NaN":           "-zipf is NaN",
		"-rows 5":             "-rows is 5",
		"-short -watch 0s":    "-watch is 0s",
		"-only redis":         "choose from ringcache, production",
		"-report -dir absent": "has no results",
		"kill":                "is no flag",
	} {
		err := rivals(t.Context(), strings.Fields(args), io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

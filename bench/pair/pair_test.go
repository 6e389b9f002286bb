package main

import (
	"io"
	"math"
	"strings"
	"testing"
)

func TestMedian(t *testing.T) {
	for _, tt := range []struct {
		values         []float64
		mid, low, high float64
	}{
		{[]float64{3, 1, 2, 5, 4, 6}, 3.5, 1, 6},
		{[]float64{10, 9, 8, 7, 6, 5, 4, 3, 2, 1}, 5.5, 2, 9},
		{[]float64{1, 1, 1, 1, 1, 1, 1}, 1, 1, 1},
	} {
		if mid, low, high := median(tt.values); mid != tt.mid || low != tt.low || high != tt.high {
			t.Errorf("%v: %v [%v, %v]", tt.values, mid, low, high)
		}
	}
	sum := 0.0
	for k := range 13 {
		sum += binomial(12, k)
	}
	if math.Abs(sum-1) > 1e-9 {
		t.Errorf("probabilities sum up to %v", sum)
	}
}

func TestFaults(t *testing.T) {
	for args, want := range map[string]string{
		"":                 "give -peer",
		"-peer ./missing":  "--version",
		"-pairs 2":         "at least 6",
		"-conns 0":         "at least 1",
		"-loads gte":       "unknown load",
		"-loads get-2000":  "unknown load",
		"proxies -loads x": "not defined",
	} {
		if err := run(strings.Fields(args), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

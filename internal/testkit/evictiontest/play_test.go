package evictiontest

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/testkit/published"
)

// Bounds of the misses, as multiples of those under the better of LRU and LFU.
const (
	worstRatio = 1.05 // on any load
	meanGoal   = 0.95 // geometric mean, beside Valkey
)

var filler = strings.Repeat("v", maxValue)

// spell appends the arguments of one of the request's commands to args. now is in ms.
func (r request) spell(args, words []string, now int64) []string {
	for _, word := range words {
		switch word {
		case "$k":
			word = r.key
		case "$v":
			word = filler[:r.size]
		case "$s":
			word = strconv.Itoa(r.ttl)
		case "$ms":
			word = strconv.Itoa(1000 * r.ttl)
		case "$at":
			word = strconv.FormatInt(now+1000*int64(r.ttl), 10)
		}
		args = append(args, word)
	}
	return args
}

// saysFound reports whether a reply in RESP2 is other than nil, empty or 0.
func saysFound(reply []byte) bool {
	return string(reply) != "$-1\r\n" && string(reply) != "*0\r\n" && string(reply) != ":0\r\n"
}

// answered counts the result of request i, and returns the commands that follow it.
func (l *load) answered(i int, found bool, lost *tally) [][]string {
	r := l.requests[i]
	if found {
		return r.ifFound
	}

	if i >= l.warmUp {
		lost[r.costs]++
	}
	return r.ifMissing
}

// outcome is what the three caches lost under one load.
type outcome struct {
	seed           int
	ours, lru, lfu tally
}

func (o outcome) ratio() float64 {
	return float64(o.ours[miss]) / float64(min(o.lru[miss], o.lfu[miss]))
}

// faults names the bounds that were missed.
func (o outcome) faults() []string {
	var faults []string
	if o.ratio() > worstRatio || o.ours[miss] == 0 { // every load deletes rows, so none means that counting has failed
		faults = append(faults, "misses")
	}
	if o.ours[login] > o.lru[login] {
		faults = append(faults, "logins")
	}
	if o.ours[lock] > o.lru[lock] {
		faults = append(faults, "locks")
	}
	return faults
}

func meanRatio(all []outcome) float64 {
	sum := 0.0
	for _, o := range all {
		sum += math.Log(o.ratio())
	}
	return math.Exp(sum / float64(len(all)))
}

func table(all []outcome) *published.Table {
	t := &published.Table{Name: "eviction", Title: "What ring-cache, LRU and LFU lose; the ratio is of misses, to the better of those", Head: []string{"seed, load"}}

	for _, o := range all {
		row := fmt.Sprintf("%d, %s", o.seed, subjectOf(o.seed))
		t.Set(row, "ratio", "%.2f", o.ratio())
		for kind := miss; kind < losses; kind++ {
			lost := []string{miss: "misses", login: "sessions", lock: "locks"}[kind]
			t.Set(row, lost, "%d", o.ours[kind])
			t.Set(row, "LRU's "+lost, "%d", o.lru[kind])
			t.Set(row, "LFU's "+lost, "%d", o.lfu[kind])
		}
	}
	t.Set("geometric mean", "ratio", "%.2f", meanRatio(all))

	return t
}

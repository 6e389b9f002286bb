//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// packedBelow8KiB is the last release that packs no more than 8 KiB, and fills leaves with no more than 48 items.
const packedBelow8KiB = "46a1007"

// sample is a collection, and the words that a full read of it has.
type sample struct {
	add, key string
	width    int
	words    []string
}

// grow adds elements by one command.
func (s *sample) grow(t *testing.T, addr string, n int) {
	args := []string{s.add, s.key}
	for range n {
		name := fmt.Sprintf("%0*d", s.width, len(s.words))
		switch s.add {
		case "ZADD":
			args = append(args, fmt.Sprint(len(s.words)))
		case "HSET":
			args = append(args, fmt.Sprint("f", len(s.words)))
		}
		args = append(args, name)
		s.words = append(s.words, name)
	}

	reply(t, addr, args...)
}

func (s *sample) check(t *testing.T, addr, when string) {
	read := map[string]string{"HSET": "HVALS %s", "SADD": "SMEMBERS %s", "ZADD": "ZRANGE %s 0 -1", "RPUSH": "LRANGE %s 0 -1"}[s.add]
	var got []string
	for _, e := range reply(t, addr, strings.Fields(fmt.Sprintf(read, s.key))...).Elems {
		got = append(got, e.Text())
	}

	if s.add == "HSET" || s.add == "SADD" {
		slices.Sort(got)
	}
	if !slices.Equal(got, s.words) {
		t.Errorf("%s: %s has %d elements, which are not the %d that were stored", when, s.key, len(got), len(s.words))
	}
}

func TestThePreviousReleaseTakesLargerPackedFormsAndLeaves(t *testing.T) {
	old := oldBinary(t, packedBelow8KiB)
	for _, way := range []string{"warm file", "handover", "replica"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel() // most of it is waiting
			addrs := []string{freeAddr(t), freeAddr(t)}
			dirs := []string{t.TempDir(), t.TempDir()}
			replicas := "0"
			if way == "replica" {
				replicas = "1"
			}
			wait := func(i, members int) {
				cluster(t, current, addrs[i], "wait", "--healthy", "--nodes", fmt.Sprint(members), "--absence", "0", "--timeout", limit.String())
			}
			start := func(binary string, i, members int) *proc.Process {
				p := serve(t, binary, addrs[i], "--data-dir", dirs[i], "--seeds", addrs[0], "--cluster-secret", clusterSecret,
					"--join-steps", "1", "--replicas", replicas, "--max-value", "8kb")
				wait(i, members)
				return p
			}

			first := start(current, 0, 1)
			var samples []*sample
			for _, add := range []string{"HSET", "SADD", "ZADD", "RPUSH"} {
				for n, width := range map[int]int{10: 4200, 120: 100, 250: 8, 300: 430, 500: 60, 1000: 6, 3000: 6} {
					s := &sample{add: add, key: fmt.Sprint(add, n), width: width}
					for _, step := range []int{n - 2, 1, 1} {
						s.grow(t, addrs[0], step)
					}
					samples = append(samples, s)
				}
			}

			heir := 1
			switch way {
			case "warm file":
				heir = 0
				must(t, first.Term(t.Context(), limit))
				start(old, 0, 1)
			case "handover":
				start(old, 1, 2)
				must(t, first.Term(t.Context(), limit))
			case "replica":
				start(old, 1, 2)
				must(t, proc.Poll(t.Context(), limit, func(context.Context) error {
					if copies := reply(t, addrs[0], "WAIT", "1", "1000").Int; copies != 1 {
						return fmt.Errorf("WAIT answers %d", copies)
					}
					return nil
				}))
				first.Kill()
			}
			wait(heir, 1)

			for _, s := range samples {
				s.check(t, addrs[heir], "as it came")
				s.grow(t, addrs[heir], 50)
				s.check(t, addrs[heir], "after a change")
			}
		})
	}
}

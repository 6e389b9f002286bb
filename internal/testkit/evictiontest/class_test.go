package evictiontest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A key class promises to keep the most recently used sessions, up to a quota. This file tells from the load alone
// which logins that covers, and sets the quota as an operator would.

func (h habit) prefix() string {
	prefix, _, _ := strings.Cut(h.key, "%")
	return prefix
}

// charge is about what a session takes of a quota.
func (h habit) charge(r request) int64 {
	const header = 24
	return int64(header + len(r.key) + int(r.size) + h.fields)
}

// depths returns, for each request that needs a login, the quota that would just keep it: its own bytes, and
// those of all keys of its class that were used since its last use. Other requests have 0.
func (l *load) depths() []int64 {
	depths := make([]int64, len(l.requests))
	lastUse := make([]int, l.keys) // 1 + the number of the request; 0 while the key is absent
	used := make(sums, 1+len(l.requests))
	prefix := l.sessions.prefix()

	for i, r := range l.requests {
		if !strings.HasPrefix(r.key, prefix) {
			continue
		}

		if last := lastUse[r.id]; last > 0 {
			if r.costs == login {
				depths[i] = used.upTo(i) - used.upTo(last-1)
			}
			used.add(last, -l.sessions.charge(r))
		}

		lastUse[r.id] = 0
		if !r.removes {
			lastUse[r.id] = 1 + i
			used.add(1+i, l.sessions.charge(r))
		}
	}

	return depths
}

// sums is a Fenwick tree, whose places begin with 1.
type sums []int64

func (s sums) add(place int, n int64) {
	for ; place < len(s); place += place & -place {
		s[place] += n
	}
}

func (s sums) upTo(place int) (sum int64) {
	for ; place > 0; place -= place & -place {
		sum += s[place]
	}
	return sum
}

// profileFlags follows "Keys that must stay" in the manual. It states a class if the stock one lacks the prefix,
// or room for the deepest login and a quarter more.
func (l *load) profileFlags(deepest int64) []string {
	// In % of the memory.
	const (
		defaultQuota = 15
		largestQuota = 60
	)

	var flags []string
	class := "sessions high " + l.sessions.prefix() + "*"

	if quota := 1 + 125*deepest/l.memory; quota > defaultQuota {
		return append(flags, "--key-classes", fmt.Sprintf("%s quota=%d%%", class, min(quota, largestQuota)))
	}
	if l.sessions.ownPrefix {
		return append(flags, "--key-classes", class)
	}

	return flags
}

func TestDepthCountsEachSessionThatWasUsedSinceOnce(t *testing.T) {
	l := load{sessions: habit{key: "s%d"}, keys: 10}
	for _, key := range strings.Fields("s1 s2 s2 r3 s4 s1 s2") {
		l.requests = append(l.requests, request{form: l.sessions.use(login), key: key, id: int32(key[1] - '0')})
	}

	one := l.sessions.charge(l.requests[0])
	want := []int64{0, 0, one, 0, 0, 3 * one, 3 * one}
	if got := l.depths(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

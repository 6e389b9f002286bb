package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// The stock class promises to keep the most recently used sessions, up to a quota on each node. This file sets that
// quota as an operator would, and tells from the application's own requests which logins it covers.

// loginPrefixes are the stock ones of PHP, Django, Rails, express-session and Spring Session.
var loginPrefixes = []string{"PHPREDIS_SESSION:", ":1:django.contrib.sessions.cache", "_session_id:", "sess:", "spring:session:sessions:"}

func (s *setting) sessionPrefix() string { return cmp.Or(s.LoginPrefix, "login:") }

// sessionBytes is what one session takes of a quota.
func (s *setting) sessionBytes() int {
	const (
		idAndHeader = 32 + 24
		hashFields  = 24
	)

	bytes := len(s.LoginPrefix) + idAndHeader + s.LoginSize
	if s.LoginForm == "hash" {
		bytes += hashFields
	}

	return bytes
}

// profileFlags follows "Keys that must stay" in the manual: the quota has room for all logins while one machine is
// gone, and for a quarter more. Crawlers get no room of their own, since their sessions have no bound.
func (s *setting) profileFlags() []string {
	// In % of a node.
	const (
		defaultQuota  = 15
		largestQuota  = 60
		defaultCopies = 25
		mostCopies    = 50
	)

	var flags []string
	onSurvivor := share(s.Logins*s.sessionBytes()/(s.Machines-1), s.Memory<<20)
	quota := min(largestQuota, math.Ceil(1.25*onSurvivor))
	if s.LoginPrefix == "" || quota*float64(max(1, s.Replicas)) > defaultQuota {
		flags = append(flags, "--key-classes", fmt.Sprintf("sessions high %s* quota=%g%%", s.sessionPrefix(), quota))
	}

	// Classes get four fifths of the replicas' memory at most.
	if copies := math.Ceil(quota * float64(s.Replicas) * 5 / 4); copies > defaultCopies {
		flags = append(flags, "--replica-memory", fmt.Sprintf("%g%%", min(mostCopies, copies)))
	}

	return flags
}

// classUse returns the largest quota of the sessions on any server, and the highest use of one in %.
// Both are 0 without a class.
func classUse(servers []machines.Server) (largest int, fullest float64) {
	for _, s := range servers {
		var quota, bytes int
		if _, err := fmt.Sscanf(s.Info["ringcache_key_class0"], "name=sessions,quota=%d,bytes=%d", &quota, &bytes); err != nil {
			continue
		}

		fullest = max(fullest, share(bytes, quota))
		largest = max(largest, quota)
	}

	return largest, fullest
}

// sessionRoom returns how many sessions fit into the quotas of those machines that serve throughout an event.
// It goes by the largest quota so far, so a node that lowers its own under pressure has no excuse.
func (r *run) sessionRoom(e event) int {
	quota := 0
	for _, p := range r.result.Periods {
		largest, _ := classUse(p.Servers)
		quota = max(quota, largest)
	}

	return quota * (len(r.cluster.Members()) - e.away) / r.sessionBytes()
}

// recency counts the sessions of users and crawlers by the second of their last use, which is as fine as a node
// orders them. It is safe for concurrent use.
type recency struct {
	mu       sync.Mutex
	bySecond map[int64]int
	room     int // sessions; changes only between periods
}

// move notes a use of a session. A new one comes from the zero time, and one that ends goes there.
func (r *recency) move(from, to time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !from.IsZero() {
		r.bySecond[from.Unix()]--
	}
	if !to.IsZero() {
		r.bySecond[to.Unix()]++
	}
}

// covers reports whether there is room for a session and for all that were used as recently.
func (r *recency) covers(used time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	left := r.room
	for second, count := range r.bySecond {
		if second >= used.Unix() {
			left -= count
		}
	}

	return left >= 0
}

// noteUse takes the zero time for a logout.
func (a *application) noteUse(t *token, at time.Time) {
	if t.kind == login {
		a.sessions.move(t.used, at)
		t.used = at
	}
}

// promised reports whether a token is a confirmed login within the quota.
func (a *application) promised(t *token) bool {
	return t.kind == login && t.write.confirmed && a.sessions.room > 0 && a.sessions.covers(t.used)
}

var classColumns = []column{
	{"lost logins", losses(lostLogins)},
	{"of those, confirmed and within the quota", count(lostPromised)},
	{"such logins at the end", func(p *period) string { return grouped(p.Promised) }},
	{"crawlers' sessions", count(crawled)},
	{"fullest node, % of its quota", func(p *period) string { return grouped(p.ClassUse) }},
}

func (results comparison) classes(w io.Writer) {
	if r := results.of(production); r != nil {
		fmt.Fprintf(w, "\nBeside its file, %s has the flags `%q`.\n", labels[production], r.Setting.profileFlags())
		comparison{r}.table(w, 1, classColumns)
	}
}

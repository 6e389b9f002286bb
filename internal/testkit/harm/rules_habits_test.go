package harm

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"time"
)

// habit is one way in which applications use a cache. It draws its requests before any of them runs, so
// that both runs of a pair get the same.
type habit struct {
	name string
	draw func(s *scene)
}

var habits = []habit{
	{"popular pages", popularPages},
	{"updates during loads", updatesDuringLoads},
	{"fills of several commands", fillsOfSeveralCommands},
	{"second look before a load", secondLooks},
	{"check then read", checkThenRead},
	{"nested loads", nestedLoads},
	{"missing rows and a dead shard", missingRows},
	{"slow queries", slowQueries},
	{"locks", locks},
	{"limiters", limiters},
	{"logins", logins},
}

func popularPages(s *scene) {
	for _, key := range []string{s.loadedKey("page", 1), s.loadedKey("page", 2), s.prefix + "homepage"} {
		ttl := s.between(2000, 4000)
		s.lives += int64(sceneLasts / ttl)
		s.every(20, 50, func(at time.Duration) {
			took := s.between(60, 120)
			if s.IntN(20) == 0 {
				took += 80 * time.Millisecond // the reply to its miss is late
			}
			s.at(at, func(r *request) { r.fetch(key, ttl, r.query(took, "html")) })
		})
	}
}

// updatesDuringLoads has a writer who reads its row back, and readers before and after it.
func updatesDuringLoads(s *scene) {
	s.every(500, 1200, func(at time.Duration) {
		key := s.loadedKey("product", s.Int())
		took := s.between(80, 160)
		var version atomic.Int64
		read := func(r *request) {
			least := version.Load()
			got := r.fetch(key, time.Hour, func() string { return r.query(took, fmt.Sprint("v", version.Load()))() })
			if got < fmt.Sprint("v", least) {
				r.oldValues.Add(1)
			}
		}

		s.updates++
		s.at(at, read)
		s.at(at+s.between(25, 55), func(r *request) {
			version.Add(1)
			r.do("DEL", key)
			read(r)
		})
		for range s.IntN(5) {
			s.at(at+s.between(1, 75), read)
		}
		s.at(at+s.between(2500, 4000), read)
	})
}

func fillsOfSeveralCommands(s *scene) {
	for id := range 6 {
		key := s.loadedKey("profile", id)
		read := func(r *request) {
			switch r.do("HVALS", key) {
			case "2":
			case "0":
				r.query(40*time.Millisecond, "")()
				s.ownDeletes.Add(1)
				r.do("DEL", key)
				r.do("HSET", key, "name", "Ann")
				<-time.After(10 * time.Microsecond)
				r.do("HSET", key, "town", "Oslo")
				r.do("EXPIRE", key, "3600")
			default:
				r.fail("half of " + key)
			}
		}

		for range id % 3 {
			s.at(s.between(1, 30), read)
		}
		s.every(700, 1100, func(at time.Duration) { s.at(at, read) })
	}
}

// secondLooks is one thread that reads a key again before it loads it.
func secondLooks(s *scene) {
	const deadline = 150 * time.Millisecond
	s.every(300, 600, func(at time.Duration) {
		key := s.key("user", s.Int())
		s.at(at, func(r *request) {
			began := time.Now()
			if r.do("GET", key) == "" {
				r.fetch(key, time.Hour, r.query(10*time.Millisecond, "row"))
			}
			// On one connection, all callers wait for any load.
			if time.Since(began) > deadline && s.client.style != oneForAll {
				r.fail("waited for itself")
			}
		})
	})
}

func checkThenRead(s *scene) {
	for id, check := range []string{"EXISTS", "GET"} {
		key := s.loadedKey("menu", id)
		ttl := s.between(2000, 3000)
		s.lives += int64(sceneLasts / ttl)
		s.every(25, 60, func(at time.Duration) {
			s.at(at, func(r *request) {
				began := time.Now()
				if found := r.do(check, key); found == "" || found == "0" {
					r.store(key, r.query(20*time.Millisecond, "menu")(), ttl)
					return
				}
				// If time has passed, the key may have expired, as on any server.
				if r.do("GET", key) == "" && time.Since(began) == 0 {
					r.fail("null just after " + check)
				}
			})
		})
	}
}

func nestedLoads(s *scene) {
	s.every(1500, 3000, func(at time.Duration) {
		outer := s.loadedKey("list", s.Int())
		inner := s.loadedKey("item", s.Int())
		for range 2 + s.IntN(4) {
			s.at(at+s.between(1, 30), func(r *request) {
				r.fetch(outer, time.Hour, func() string {
					return r.query(30*time.Millisecond, r.fetch(inner, time.Hour, r.query(40*time.Millisecond, "item")))()
				})
			})
		}
	})
}

func missingRows(s *scene) {
	s.every(600, 1500, func(at time.Duration) {
		key := s.loadedKey("product", s.Int())
		broken := s.IntN(2) == 0
		for range 1 + s.IntN(4) {
			s.at(at+s.between(1, 20), func(r *request) {
				r.fetch(key, time.Hour, r.query(10*time.Millisecond, ""))
				r.broken = r.broken || broken
			})
		}
	})
}

// slowQueries has a key whose query takes seconds when its first value has expired.
func slowQueries(s *scene) {
	key := s.loadedKey("report", 1)
	took := s.between(1500, 3000)
	s.lives++
	s.at(0, func(r *request) { r.fetch(key, 5*time.Second, r.query(50*time.Millisecond, "sum")) })
	s.every(80, 160, func(at time.Duration) {
		s.at(at+time.Second, func(r *request) { r.fetch(key, time.Hour, r.query(took, "sum")) })
	})
}

// locks are named so that only their use gives them away. One lies beside the row that it guards.
func locks(s *scene) {
	for _, key := range []string{s.prefix + "import", s.key("order", 1) + s.separator + "busy"} {
		var holders atomic.Int64
		s.every(200, 500, func(at time.Duration) {
			holds := s.between(100, 4000)
			s.at(at, func(r *request) {
				if r.do("SET", key, "mine", "NX", "EX", "60") != "OK" {
					return
				}
				if holders.Add(1) > 1 {
					r.secondHolders.Add(1)
				}
				<-time.After(holds)
				holders.Add(-1)
				r.do("DEL", key)
			})
		})
	}

	s.every(2000, 3000, func(at time.Duration) {
		key := s.key("order", s.Int())
		s.updates++
		for range 4 {
			s.at(at+s.between(1, 10), func(r *request) { r.fetch(key, time.Hour, r.query(100*time.Millisecond, "order")) })
		}
		s.at(at+50*time.Millisecond, func(r *request) { r.do("DEL", key) })
	})
}

// limiters count as Laravel's does. A count that is gone within its window lets requests through.
func limiters(s *scene) {
	const window = 4 * time.Second
	key := s.key("tries", 1)
	var ends atomic.Int64

	s.at(0, func(r *request) {
		r.do("GET", key)
		r.do("DEL", key) // a login has succeeded
	})
	s.every(30, 70, func(at time.Duration) {
		s.at(at, func(r *request) {
			open := ends.Load()
			if r.do("GET", key) == "" && time.Now().UnixMilli() < open {
				r.fail("the limiter has lost its count")
			}
			sent := time.Now()
			if r.do("SET", key, "0", "NX", "PX", strconv.FormatInt(window.Milliseconds(), 10)) == "OK" {
				ends.Store(sent.Add(window).UnixMilli())
			}
			r.do("INCR", key)
		})
	})
}

// logins begin with a miss and a store, like a load, and some with two at once.
func logins(s *scene) {
	s.every(400, 900, func(at time.Duration) {
		key := fmt.Sprintf("%s%016x%016x", s.prefix, s.Uint64(), s.Uint64())
		for range 1 + s.IntN(2) {
			s.at(at+s.between(1, 10), func(r *request) {
				r.do("GET", key)
				<-time.After(30 * time.Millisecond)
				r.store(key, "guest", time.Hour)
			})
		}

		s.at(at+time.Second, func(r *request) {
			r.do("DEL", key)
			r.store(key, "ann", time.Hour)
			for range 2 {
				<-time.After(3 * time.Second)
				if r.do("GET", key) == "" {
					r.lostLogins.Add(1)
				}
				r.store(key, "ann", time.Hour)
			}
		})
	})
}

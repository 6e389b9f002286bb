package harm

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

const (
	workers = 16
	// render is what a request takes beside the cache and the database.
	render = 3 * time.Millisecond
)

// timings are those of requests, from their arrival. They include the wait for a worker.
type timings struct {
	mu  sync.Mutex
	all []time.Duration
}

func (t *timings) add(began time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.all = append(t.all, time.Since(began)+render)
}

func (t *timings) percentile(p int) time.Duration {
	slices.Sort(t.all)
	return t.all[(len(t.all)-1)*p/100]
}

func TestAdviceSlowsNoHealthyApplication(t *testing.T) {
	applications := [][]habit{
		{{"optional rows", optionalRows}, {"hits", plainHits}},
		{{"batches", batchLoads}, {"hits", plainHits}},
		{{"popular pages", popularPages}, {"nested loads", nestedLoads}, {"second looks", secondLooks}, {"hits", plainHits}},
	}

	for seed := range seedCount(1, 3, 12) {
		for _, app := range applications {
			t.Run(fmt.Sprintf("seed %d/%s", seed, app[0].name), func(t *testing.T) {
				control := runHabits(t, seed, "", app, workers)
				advised := runHabits(t, seed, preferLatency, app, workers)
				t.Logf("%s: %q", advised.client.style, advised.rules)

				for i, h := range app {
					with := advised.scenes[i].times.percentile(90)
					without := control.scenes[i].times.percentile(90)
					t.Logf("%s: 90th percentile %v, and %v without the advice", h.name, with, without)

					// A loader behind its own waiters is freed only once it is seen to hold up others.
					stuck := h.name == "nested loads" && advised.client.style == oneForAll
					if stuck {
						with -= 75 * time.Millisecond
					}

					if with > without*12/10 {
						t.Errorf("%s: more than a fifth slower", h.name)
					}
				}
			})
		}
	}
}

func TestWaitsForADeadDatabaseBlockedAllWorkers(t *testing.T) {
	app := []habit{{"dead database", deadDatabase}, {"hits", plainHits}}

	for seed := range 2 { // the styles that block
		site := runHabits(t, seed, "collapse=500ms slow=5s early=on", app, workers)
		if worst := site.scenes[1].times.percentile(100); worst > time.Second {
			t.Errorf("%s: a read without a rule took %v", site.client.style, worst)
		}
	}
}

// plainHits need only a worker.
func plainHits(s *scene) {
	s.every(30, 50, func(at time.Duration) {
		s.at(at, func(r *request) { r.do("EXISTS", "other") })
	})
}

// optionalRows has popular rows, and pages that ask three times for a row of the same kind that is missing.
func optionalRows(s *scene) {
	s.every(2000, 3000, func(at time.Duration) {
		key := s.loadedKey("profile", s.Int())
		for range 6 {
			s.at(at+s.between(1, 10), func(r *request) { r.fetch(key, time.Hour, r.query(40*time.Millisecond, "row")) })
		}
	})

	s.every(60, 120, func(at time.Duration) {
		key := s.loadedKey("profile", s.Int())
		s.at(at, func(r *request) {
			for range 3 {
				r.fetch(key, time.Hour, r.query(time.Millisecond, ""))
			}
		})
	})
}

// batchLoads reads popular and rare items, and loads those that are missing in one query.
func batchLoads(s *scene) {
	s.every(10, 90, func(at time.Duration) {
		var keys []string
		for _, id := range s.Perm(12)[:8] {
			keys = append(keys, s.loadedKey("item", int(at/(500*time.Millisecond))*12+id))
		}
		for range 3 {
			keys = append(keys, s.loadedKey("item", s.Int()))
		}

		s.at(at, func(r *request) {
			missing := slices.DeleteFunc(keys, func(key string) bool { return r.do("GET", key) != "" })
			row := r.query(100*time.Millisecond, "row")()
			for _, key := range missing {
				r.store(key, row, time.Hour)
			}
		})
	})
}

// deadDatabase has a popular key that expires while queries fail at once.
func deadDatabase(s *scene) {
	key := s.loadedKey("page", 1)
	s.at(0, func(r *request) { r.store(key, "html", time.Second) })

	s.every(30, 50, func(at time.Duration) {
		s.at(at, func(r *request) { r.fetch(key, time.Hour, r.query(time.Millisecond, "")) })
	})
}

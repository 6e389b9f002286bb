package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

// keysAt returns n keys of a cache whose owner is the given node.
func (w *world) keysAt(node, cache string, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if w.Owner(fmt.Sprint(cache, ":", i)) == node {
			keys = append(keys, fmt.Sprint(i))
		}
	}
	return keys
}

// loadsAtOnce checks that cold keys wait for no ration.
func (w *world) loadsAtOnce(c *cache, keys []string) {
	w.Helper()
	began := time.Now()
	_, err := c.GetMany(w.within(time.Second), keys...)
	w.ok(err)
	w.equal("loaded at once", time.Since(began) < 200*ms, true)
}

func TestLateReplyServesAnInvalidatedValueAndStartsTheRation(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxStale: time.Minute})
		w.ok(c.Set(w.Context(), "changed", "old"))
		w.ok(c.Set(w.Context(), "same", "kept"))
		w.ok(w.process(options{}).Invalidate(w.Context(), "changed"))

		for key, want := range map[string]string{"changed": "v", "same": "kept"} {
			w.Delay(80 * ms)
			wait := start(1, func(int) { w.gets(c, key, want) })
			pass(10 * ms)
			w.Heal()
			wait()
			pass(time.Second)
		}
		w.loaded(1)
		w.loadsAtOnce(c, numbered(300))
	})
}

func TestBriefFreezeRationsTheNodeForAMinute(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxStale: time.Minute})
		w.ok(c.Set(w.Context(), "k", "old"))
		w.Freeze()
		for range 5 {
			w.gets(c, "k", "old", client.SourceStale)
		}

		w.Heal()
		pass(time.Second)
		w.gets(c, "cold", "v")
		w.loadsAtOnce(c, numbered(300))
	})
}

func TestFailedNodeRationsTheKeysOfOthers(t *testing.T) {
	needsOwnNodes(t)
	inWorldOf(t, clienttest.Options{Nodes: 3, Replicas: -1}, func(w *world) {
		c := w.process(options{MaxStale: time.Minute})
		nodes := w.Nodes()
		lost := w.keysAt(nodes[0], "c", 60)
		healthy := w.keysAt(nodes[1], "c", 400)
		w.Refuse(nodes[0])
		together(len(lost), func(i int) { w.gets(c, lost[i], "v") })
		w.equal("loads in the busiest second", w.busiestSecond(), 25)
		w.loadsAtOnce(c, healthy[:200])

		w.Kill(nodes[0])
		w.loadsAtOnce(c, healthy[200:])
		pass(2 * time.Second)
		w.equal("failed reads during the refill", w.coldReads(c, 900, 600), 0)
	})
}

func TestSlowQueryServesAnOldValue(t *testing.T) {
	for _, timed := range []bool{false, true} {
		inWorld(t, 1, func(w *world) {
			c := w.process(options{MaxStale: time.Minute})
			if timed {
				w.gets(c, "quick", "v")
			}
			for _, key := range numbered(8) {
				w.ok(c.Set(w.Context(), key, "old"))
			}
			w.ok(w.process(options{}).Invalidate(w.Context(), numbered(8)...))

			w.takes(3 * time.Second)
			together(8, func(i int) {
				pass(time.Duration(i+1) * 400 * ms)
				w.gets(c, fmt.Sprint(i), "v")
			})
		})
	}
}

func TestHitBetweenTwoOutagesRenewsAReplacedValue(t *testing.T) {
	needsOwnNodes(t)
	for _, plain := range []bool{false, true} {
		for _, fault := range []func(cluster, ...string){cluster.Refuse, cluster.Freeze} {
			inWorld(t, 1, func(w *world) {
				c := w.process(options{MaxStale: time.Minute, Plain: plain})
				w.ok(c.Set(w.Context(), "k", "old"))
				w.gets(c, "k", "old")
				fault(w.cluster) // the row changes, and its delete waits in another process
				pass(30 * time.Second)
				w.Heal()
				pass(8 * time.Second)
				w.gets(c, "k", "old", client.SourceCluster)

				w.Refuse()
				pass(23 * time.Second)
				w.gets(c, "k", "v", client.SourceLoader)

				// Long after an outage, hits count again.
				w.Heal()
				pass(time.Minute)
				w.ok(c.Set(w.Context(), "k", "later"))
				pass(time.Minute)
				w.gets(c, "k", "later", client.SourceCluster)
				w.Refuse()
				pass(55 * time.Second)
				w.gets(c, "k", "later", client.SourceStale)
			})
		}
	}
}

func TestTagThatDiesWithItsNodeErasesTheMemory(t *testing.T) {
	needsOwnNodes(t)
	inWorld(t, 3, func(w *world) {
		c := w.process(options{MaxStale: time.Minute, Tags: func(string) []string { return []string{"t"} }})
		for _, key := range numbered(300) {
			w.ok(c.Set(w.Context(), key, "v"))
		}
		victim := w.Owner("#tag:t")
		w.Refuse(victim)
		w.gets(c, "0", "v", client.SourceStale)
		w.Kill(victim)

		w.equal("failed reads", w.coldReads(c, 300, 100), 0)
		w.equal("the refill is paced", w.busiestSecond() <= 16, true)
	})
}

// pagesOf returns a cache whose loader reads the row that rowOf names.
func (w *world) pagesOf(raw *client.Client, rows *cache, o options, rowOf func(page string) string) *cache {
	o.Loader = loadOne(func(ctx context.Context, page string) (string, error) { return rows.Get(ctx, rowOf(page)) })
	return w.cacheOn(raw, o)
}

func TestNestedLoadsSpendTheRationOnKnownRows(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		same := func(page string) string { return page }
		rows := w.cacheOn(raw, options{MaxStale: time.Minute})
		pages := w.pagesOf(raw, rows, options{Name: "page", MaxStale: time.Minute}, same)
		books := w.pagesOf(raw, pages, options{Name: "book", MaxStale: time.Minute}, same)
		for _, key := range numbered(4) {
			w.ok(rows.Set(w.Context(), key, "old"))
		}
		w.Refuse()
		pass(20 * time.Second)
		w.gets(books, "0", "old", client.SourceStale)
		w.loaded(0)

		// Those who have not agreed to that age get none of it.
		w.equal("Fresh", fmt.Sprint(books.Get(client.Fresh(w.Context()), "1")), "v<nil>")
		w.gets(w.pagesOf(raw, rows, options{Name: "exact"}, same), "2", "v")
		w.gets(w.pagesOf(raw, rows, options{Name: "young", MaxStale: time.Second}, same), "3", "v")

		pass(41 * time.Second) // the book is as old as its row
		w.gets(books, "0", "v", client.SourceLoader)
	})
}

func TestPageOfOldRowsIsNeitherStoredNorSharedWithFreshReads(t *testing.T) {
	// A replica would answer for the node that refuses.
	inWorldOf(t, clienttest.Options{Nodes: 3, Replicas: -1}, func(w *world) {
		raw := w.connect(client.Options{})
		lost := w.keysAt(w.Nodes()[0], "c", 20)
		page := w.keysAt(w.Nodes()[1], "page", 1)[0]
		rows := w.cacheOn(raw, options{MaxStale: time.Minute})
		pages := w.pagesOf(raw, rows, options{Name: "page", MaxStale: time.Minute}, func(string) string {
			pass(20 * ms)
			return lost[0]
		})
		w.ok(rows.Set(w.Context(), lost[0], "old"))
		w.Refuse(w.Nodes()[0])
		w.loadsAtOnce(rows, lost[1:]) // leaves no ration to spare

		w.gets(pages, page, "old", client.SourceStale)
		pass(10 * ms)
		_, err := pages.Peek(w.Context(), page)
		w.matches(err, client.ErrNotFound)

		defer start(1, func(int) { w.gets(pages, page, "old") })()
		pass(5 * ms)
		w.equal("Fresh", fmt.Sprint(pages.Get(client.Fresh(w.Context()), page)), "v<nil>")
	})
}

func TestSecondLookSparesTheOriginAShortPause(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		readLate := func(secondLook bool, want string) {
			c := w.process(options{SecondLook: secondLook})
			w.ok(c.Set(w.Context(), want, "kept"))

			w.Delay(80 * ms)
			wait := start(1, func(int) { w.gets(c, want, want) })
			pass(10 * ms)
			w.Heal()
			wait()
			pass(time.Second)
		}
		readLate(true, "kept")
		w.loaded(0)
		readLate(false, "v")

		// If the node stays silent, the load still fits a deadline that is shorter than a whole second look.
		c := w.process(options{SecondLook: true})
		w.gets(c, "kept", "kept")
		w.Freeze()
		ctx, cancel := context.WithTimeout(w.Context(), 150*ms)
		defer cancel()
		got, err := c.Get(ctx, "kept")
		w.ok(err)
		w.equal("value", got, "v")
	})
}

package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

// row is a key of the origin with what the checker knows of its history.
type row struct {
	writing atomic.Bool  // one writer at a time, so that Sets arrive in order
	version atomic.Int64 // in the origin
	floor   atomic.Int64 // the latest version whose Set or Invalidate has returned nil
}

// content is the value of a version; every eighth is stored in parts.
func content(key string, version int64) string {
	text := fmt.Sprint(version, " ", key)
	if version%8 == 0 {
		text += noise(version, 3000)
	}
	return text
}

// judge checks the value of a read that began when the key had the given floor.
func judge(key, value string, floor int64) error {
	digits, _, _ := strings.Cut(value, " ")
	version, _ := strconv.ParseInt(digits, 10, 64)
	switch {
	case value != content(key, version):
		return fmt.Errorf("key %s: %.20q is no version of it", key, value)
	case version < floor:
		return fmt.Errorf("key %s: version %d was served after %d had replaced it", key, version, floor)
	}
	return nil
}

func TestHistoryCheckerFindsViolations(t *testing.T) {
	for _, value := range []string{content("k", 7), content("other", 9), content("k", 16)[:1024] + content("k", 24)[1024:]} {
		if judge("k", value, 8) == nil {
			t.Errorf("%.20q passed", value)
		}
	}
}

// history is the origin and the record of one cluster's life.
type history struct {
	*world
	keys       []string
	table      map[string]*row
	left, read atomic.Int64
	// labelled makes the processes two releases, whose entries have tags.
	labelled bool
}

// reader is a cache whose values begin with its Version.
type reader struct {
	*cache
	version string
}

// tagOf returns a tag that three keys share. For odd keys only the loader knows it.
func tagOf(key string) (tag string, byKey bool) {
	n, _ := strconv.Atoi(key)
	return fmt.Sprint("t", n/3), n%2 == 0
}

func tagsOfKey(key string) []string {
	if tag, byKey := tagOf(key); byKey {
		return []string{tag}
	}
	return nil
}

// optionsOf returns what Set and the loader say about a key.
func (h *history) optionsOf(key string) (o client.EntryOptions) {
	if tag, byKey := tagOf(key); h.labelled && !byKey {
		o.Tags = []string{tag}
	}
	return o
}

// changeByTag changes all rows of a tag, and invalidates only that.
func (h *history) changeByTag(c reader, first int) {
	changed := map[*row]int64{}
	for _, key := range h.keys[first : first+3] {
		if row := h.table[key]; row.writing.CompareAndSwap(false, true) {
			defer row.writing.Store(false)
			changed[row] = row.version.Add(1)
		}
	}
	if tag, _ := tagOf(h.keys[first]); c.InvalidateTags(h.Context(), tag) == nil {
		for row, version := range changed {
			row.floor.Store(version)
		}
	}
}

func (h *history) loadMany(ctx context.Context, release string, keys []string) (map[string]string, error) {
	values := map[string]string{}
	for _, key := range keys {
		values[key] = release + content(key, h.table[key].version.Load())
		client.SetEntryOptionsFor(ctx, key, h.optionsOf(key))
	}
	pass(ms << rand.N(8))
	if rand.N(20) == 0 {
		return nil, errOrigin
	}
	return values, nil
}

func (h *history) step(c reader, r *rand.Rand) {
	ctx, i := h.Context(), r.IntN(len(h.keys)-1)
	key, next := h.keys[i], h.keys[i+1]
	row := h.table[key]
	floors := map[string]int64{key: row.floor.Load(), next: h.table[next].floor.Load()}
	var got map[string]string
	var err error
	switch op := r.IntN(40); {
	case op == 4 && h.labelled:
		h.changeByTag(c, i-i%3)
	case op < 5 && row.writing.CompareAndSwap(false, true):
		defer row.writing.Store(false)
		version := row.version.Add(1)
		switch op {
		case 0:
			// A Set that failed may still arrive, until its repetition as a delete has.
			for err = c.SetWith(ctx, key, c.version+content(key, version), h.optionsOf(key)); err != nil; err = c.Invalidate(ctx, key) {
				pass(20 * ms)
			}
		case 1:
			_, err = c.Refresh(ctx, key)
		default:
			err = c.Invalidate(ctx, key)
		}
		if err == nil {
			row.floor.Store(version)
		}
	case op < 10:
		got, _ = c.GetMany(ctx, key, next)
	default:
		read := c.Get
		if op < 13 {
			read = c.Peek
		}
		if value, err := read(ctx, key); err == nil {
			got = map[string]string{key: value}
		}
	}
	for key, value := range got {
		h.read.Add(1)
		value, own := strings.CutPrefix(value, c.version)
		if err := judge(key, value, floors[key]); err != nil || !own {
			h.Errorf("release %q read %.20q: %v", c.version, value, err)
			h.left.Store(0)
		}
	}
}

// disturb changes the cluster until the operations are used up.
func (h *history) disturb(r *rand.Rand) (faults int) {
	own := os.Getenv(foreignEnv) == ""
	for ; h.left.Load() > 0; faults++ {
		pass(time.Duration(r.IntN(size(500, 4000))) * ms)
		node := h.Nodes()[r.IntN(len(h.Nodes()))]
		switch {
		case faults%3 == 0 && own:
			h.Add()
		case faults%3 == 1 && own:
			h.Kill(node)
		default:
			[]func(...string){h.Freeze, h.Refuse, h.Drop}[r.IntN(3)](node)
			pass(300 * ms)
			h.Heal()
		}
	}
	return faults
}

// With RINGCACHE_LONG: 100 clusters with 100,000 operations each.
func TestNoResurrection(t *testing.T) { checkHistories(t, false) }

func TestNoResurrectionWithTagsAndVersions(t *testing.T) { checkHistories(t, true) }

func checkHistories(t *testing.T, labelled bool) {
	for seed := range uint64(size(1, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			// With replicas, a crash may undo the last invalidations.
			inWorldOf(t, clienttest.Options{Nodes: 2, Replicas: -1}, func(w *world) {
				h, ops := &history{world: w, keys: numbered(48), table: map[string]*row{}, labelled: labelled}, size(10000, 100000)
				if labelled {
					ops = size(5000, ops)
				}
				if testing.Short() {
					ops = 2000
				}
				for _, key := range h.keys {
					h.table[key] = &row{}
				}
				h.left.Store(int64(ops))
				var all []reader
				for i, o := range []options{{}, {NoLease: true}, {SoftTTL: 30 * ms}, {TTL: 30 * ms, StaleIfError: time.Minute}} {
					o.Chunk, o.MaxValue = true, 1024
					if labelled {
						o.Version, o.Tags = []string{"", "next", "next", ""}[i], tagsOfKey
					}
					o.Loader = loadBatch(func(ctx context.Context, keys []string) (map[string]string, error) {
						return h.loadMany(ctx, o.Version, keys)
					})
					all = append(all, reader{w.process(o), o.Version})
				}
				wait := start(64, func(i int) {
					for r := rand.New(rand.NewPCG(seed, uint64(i))); h.left.Add(-1) >= 0; {
						h.step(all[i%len(all)], r)
					}
				})
				faults := h.disturb(rand.New(rand.NewPCG(seed, 1000)))
				wait()
				var rejected uint64
				for _, c := range all {
					rejected += c.Stats().FillsRejected
				}
				w.Logf("%d operations, %d values checked, %d faults, %d late fills rejected", ops, h.read.Load(), faults, rejected)
				w.equal("the history has substance", rejected > 0 && (faults >= 2 || testing.Short()) && h.read.Load() > int64(ops/2), true)
			})
		})
	}
}

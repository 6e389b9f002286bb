package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Bounds of one pipelined batch.
const (
	batchKeys    = 1000
	batchBytes   = 1 << 20
	batchTimeout = 20 * time.Second // before and after the load
)

// Kept says what became of the keys that were stored before the load and that nobody
// read or changed until it had ended.
type Kept struct {
	All      Share `json:"all"`
	Majority Share `json:"majority"`         // without those of nodes that were cut off or frozen
	Control  Share `json:"control,omitzero"` // on full nodes, where the load alone evicts some
}

// Share is how many keys were found again.
type Share struct {
	Stored int `json:"stored"`
	Found  int `json:"found"`
}

// Percent is 100 only if no key is missing.
func (s Share) Percent() float64 {
	if s.Stored == 0 {
		return 100
	}
	return 100 * float64(s.Found) / float64(s.Stored)
}

// String rounds down, so that a single lost key shows.
func (s Share) String() string {
	if s.Stored == 0 {
		return "-"
	}
	return fmt.Sprintf("%.3f%%", float64(100_000*int64(s.Found)/int64(s.Stored))/1000)
}

func (s *Share) count(found bool) {
	s.Stored++
	if found {
		s.Found++
	}
}

// firstKept is the number of the first kept key; the keys of the load come before it.
func (o *Options) firstKept() int { return o.Keys + probeKeys }

func (o *Options) batch() int { return min(batchKeys, batchBytes/o.Value) }

// inBatches calls do for the numbers from <= n < to, a batch at a time, with a client
// that can wait. A batch that fails is repeated.
func (s *side) inBatches(ctx context.Context, from, to int, do func(c *client.Client, from, to int) error) error {
	var c *client.Client
	err := retry(ctx, func() (err error) {
		c, err = client.Open(ctx, client.Options{Near: client.NearOff, Seeds: s.nodeSet.addrs(), Timeout: batchTimeout})
		return err
	})
	if err != nil {
		return err
	}
	defer c.Close()
	for ; from < to && err == nil; from += s.o.batch() {
		err = retry(ctx, func() error { return do(c, from, min(to, from+s.o.batch())) })
	}
	return err
}

// storeKept stores the kept keys, without a TTL.
func (s *side) storeKept(ctx context.Context) error {
	first := s.o.firstKept()
	return s.inBatches(ctx, first, first+s.o.Kept, func(c *client.Client, from, to int) error {
		items, writes := make(map[string][]byte, to-from), make([]checker.Write, 0, to-from)
		for key := from; key < to; key++ {
			w, _ := s.check.Begin(key, false) // nobody else writes it
			writes = append(writes, w)
			items[s.key(key)] = s.value(w, 0)
		}
		err := c.SetMany(ctx, items, 0)
		for _, w := range writes {
			s.check.End(w, err == nil, s.now())
		}
		return err
	})
}

// countKept counts the kept keys, on full nodes those of the control too.
func (r *run) countKept(ctx context.Context) error {
	err := r.main.readKept(ctx, func(name string, found bool) {
		r.kept.All.count(found)
		if !r.absent[ring.SlotString(name)] {
			r.kept.Majority.count(found)
		}
	})
	if err != nil || !r.o.Full || r.o.NoControl {
		return err
	}
	return r.control.readKept(ctx, func(_ string, found bool) { r.kept.Control.count(found) })
}

// readKept reads and checks every key, those of the load too, and calls count for the kept ones.
// It leaves out those that full nodes had evicted before the load.
func (s *side) readKept(ctx context.Context, count func(name string, found bool)) error {
	first := s.o.firstKept()
	return s.inBatches(ctx, 0, first+s.o.Kept, func(c *client.Client, from, to int) error {
		values, err := s.readBatch(ctx, c, from, to)
		for key := max(from, first); key < to && err == nil; key++ {
			name := s.key(key)
			if !s.o.Full || s.filled[name] {
				_, found := values[name]
				count(name, found)
			}
		}
		return err
	})
}

// readBatch reads the keys from <= n < to and judges those that were answered.
func (s *side) readBatch(ctx context.Context, c *client.Client, from, to int) (map[string][]byte, error) {
	names, marks, now := make([]string, to-from), make([]checker.Mark, to-from), s.now()
	for i := range names {
		names[i], marks[i] = s.key(from+i), s.check.Look(from+i, now)
	}
	values, err := c.GetMany(ctx, names)
	partial := &client.BatchError{}
	if err != nil && !errors.As(err, &partial) {
		return nil, err
	}
	for i, name := range names {
		value, found := values[name]
		if partial.Failed[name] == nil {
			s.check.Judge(marks[i], value, found)
		}
	}
	return values, err
}

// audit reads the keys of the load round and round through client n until ctx ends.
// It stores nothing, so an old value stays until it is seen.
func (s *side) audit(ctx context.Context, n int) {
	size, keys := s.o.batch(), s.o.firstKept()
	from := keys * n / s.o.Clients
	proc.Every(ctx, time.Duration(size*s.o.Clients)*time.Second/time.Duration(s.o.Audit), func() {
		to := min(keys, from+size)
		_, _ = s.readBatch(ctx, s.sdk(n), from, to) // calls fail during faults
		from = to % keys
	})
}

// Package staleness checks how far reads lag behind writes. It owns a load that records both, the
// verdict on the records of all processes, and a wire with faults. Tests use it in virtual time and
// bench/hot on real processes.
//
// It never looks inside a client or a node. A Wire is safe for concurrent use.
package staleness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lib/await"
)

// Processes is how many clients run the load. Each writes one key of each kind, and reads all.
const Processes = 4

// Rules give the keys of the load their levels.
const Rules = "0:* pin level=0;1:* pin level=1;1t:* pin level=1t;2:* pin level=2;auto:* auto reads=200 level=1t;age:* pin age=300ms"

var kinds = [...]struct {
	name  string
	bound time.Duration
}{{"0", 0}, {"1", 600 * time.Millisecond}, {"1t", 100 * time.Millisecond}, {"2", time.Second}, {"auto", 600 * time.Millisecond},
	{"age", 300 * time.Millisecond}}

const keys = len(kinds) * Processes

// Key returns the name of key i.
func Key(i int) string { return fmt.Sprint(kinds[i/Processes].name, ":", i) }

// History is what one process has seen, by key. Times are Unix nanoseconds.
type History struct {
	Acked     [keys][]int64 // by version; 0 if the write failed, and so may take effect at any time
	Reads     [keys][]Reads
	Failed    [keys]int
	OwnMissed [keys]int // reads after an own write that returned an earlier one
}

// Reads are reads within a millisecond that returned the same version.
type Reads struct {
	Version, Count int
	Began          int64 // the last of them
}

// Run is the load of one process until ctx ends. It reads each key burst times in every pause.
func Run(ctx context.Context, c *client.Client, process, burst int, pause time.Duration) *History {
	h := new(History)
	var all sync.WaitGroup
	for key := range keys {
		all.Go(func() { // ends with ctx, as the writer does
			for await.Sleep(ctx, pause/2+rand.N(pause)) {
				h.read(ctx, c, key, burst)
			}
		})
		if key%Processes == process {
			all.Go(func() { h.write(ctx, c, key) })
		}
	}
	all.Wait()
	return h
}

func version(ctx context.Context, c *client.Client, name string) (int, error) {
	value, err := c.Get(ctx, name)
	if err != nil {
		return 0, err
	}
	if n, err := strconv.Atoi(string(value)); err == nil {
		return n, nil
	}
	return -1, nil
}

func (h *History) read(ctx context.Context, c *client.Client, key, burst int) {
	if kinds[key/Processes].bound == 0 {
		burst = 1 // each costs a round trip
	}
	for name := Key(key); burst > 0; burst-- {
		began := time.Now().UnixNano()
		v, err := version(ctx, c, name)
		switch last := len(h.Reads[key]) - 1; {
		case errors.Is(err, client.ErrNotFound): // a cache may forget
			return
		case err != nil:
			h.Failed[key]++
			return
		case last >= 0 && h.Reads[key][last].Version == v && h.Reads[key][last].Began/1e6 == began/1e6:
			h.Reads[key][last] = Reads{v, h.Reads[key][last].Count + 1, began}
		default:
			h.Reads[key] = append(h.Reads[key], Reads{v, 1, began})
		}
	}
}

func (h *History) write(ctx context.Context, c *client.Client, key int) {
	for next, more := 0, true; more; next, more = next+1, await.Sleep(ctx, rand.N(time.Second)) {
		h.Acked[key] = append(h.Acked[key], 0)
		var invalidated int64
		if next%2 == 1 { // as with a database: from here on, earlier versions are old
			if _, err := c.Remove(ctx, Key(key)); err == nil {
				invalidated = time.Now().UnixNano()
			}
		}
		if c.Set(ctx, Key(key), []byte(strconv.Itoa(next)), 0) != nil {
			continue
		}
		h.Acked[key][next] = cmp.Or(invalidated, time.Now().UnixNano())
		if v, err := version(ctx, c, Key(key)); err == nil && v >= 0 && v < next && h.Acked[key][v] != 0 {
			h.OwnMissed[key]++
		}
	}
}

// Verdict is the outcome of Check.
type Verdict struct {
	Reads, Writes, Failed int
	Table                 [][]string // the distribution of ages by level, with a head row
	Err                   error      // the broken promises
}

// Check judges the histories of all processes. The age of a read is the time from the
// acknowledgement of the first write that it missed to its own beginning.
func Check(histories []*History) (v Verdict) {
	const ms = time.Millisecond
	limits := []time.Duration{0, ms, 10 * ms, 100 * ms, 300 * ms, 600 * ms, time.Second}
	v.Table = [][]string{{"level", "current", "to 1 ms", "to 10 ms", "to 100 ms", "to 300 ms", "to 600 ms", "to 1 s", "more", "oldest", "bound"}}
	for i, kind := range kinds {
		counts, oldest := make([]int, len(limits)+1), time.Duration(0)
		for key := i * Processes; key < (i+1)*Processes; key++ {
			writer := histories[key%Processes]
			v.Writes += len(writer.Acked[key])
			if n := writer.OwnMissed[key]; n > 0 {
				v.Err = errors.Join(v.Err, fmt.Errorf("%s: %d reads missed an own write", Key(key), n))
			}
			for _, h := range histories {
				v.Failed += h.Failed[key]
				for _, r := range h.Reads[key] {
					age := r.age(writer.Acked[key])
					class, _ := slices.BinarySearch(limits, age)
					counts[class] += r.Count
					v.Reads += r.Count
					oldest = max(oldest, age)
				}
			}
		}
		if oldest > kind.bound {
			v.Err = errors.Join(v.Err, fmt.Errorf("level %s: a read was %v old, limit %v", kind.name, oldest, kind.bound))
		}
		row := []string{kind.name}
		for _, n := range counts {
			row = append(row, strconv.Itoa(n))
		}
		v.Table = append(v.Table, append(row, oldest.Round(ms).String(), kind.bound.String()))
	}
	return v
}

func (r Reads) age(acked []int64) time.Duration {
	if r.Version < 0 || r.Version >= len(acked) {
		return time.Duration(r.Began) // nobody has written it
	}
	for _, at := range acked[r.Version+1:] {
		if at != 0 && acked[r.Version] != 0 {
			return time.Duration(max(r.Began-at, 0))
		}
	}
	return 0
}

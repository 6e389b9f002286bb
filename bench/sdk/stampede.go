package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/client"
)

const (
	// workerEnv holds a job as JSON, and turns this program into a client process.
	workerEnv = "SDK_BENCH_WORKER"
	coldKeys  = 10
)

func stampeders(negativeTTL time.Duration) []contender {
	return []contender{
		{"SDK", typedSDK(cacheOptions{NegativeTTL: negativeTTL}), 0},
		{"SDK, Timeout 10 s", typedSDK(cacheOptions{NegativeTTL: negativeTTL}), 10 * time.Second},
		{"SDK, NoLease", typedSDK(cacheOptions{NegativeTTL: negativeTTL, NoLease: true}), 0},
		{"go-redis + singleflight", goRedisSingleflight, 0},
		{"go-redis/cache", goRedisCache, 0},
	}
}

// job configures a client process.
type job struct {
	Contender             int
	Seeds, Warm           []string
	NegativeTTL, LoadTime time.Duration
}

// burst asks a client process to read one key from many goroutines.
type burst struct {
	Key   string
	Calls int
	At    time.Time     // when the first call starts
	Over  time.Duration // how much later the last one does
}

// tally is the outcome of a burst.
type tally struct{ Loads, Errors int }

// stampede counts the loads when many processes want the same missing key.
func stampede(ctx context.Context, o options, seeds []string) (*report.Table, error) {
	j := job{Seeds: seeds, NegativeTTL: o.phase / 2, LoadTime: o.phase / 20}
	t := &report.Table{
		Name:  "stampede",
		Title: fmt.Sprintf("Loads for %d Gets of one key from %d processes; a load takes %v", o.calls, o.processes, j.LoadTime),
		Head:  []string{"client", "an uncached key, least", "most", "the missing row", "errors"},
	}
	for i, who := range stampeders(j.NegativeTTL) {
		var err error
		if j.Warm, err = who.fill(ctx, seeds, 30, row); err != nil {
			return nil, err
		}
		j.Contender = i
		cells, err := j.run(ctx, o)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", who.name, err)
		}
		t.Add(append([]string{who.name}, cells...)...)
	}
	return t, nil
}

func (j job) run(ctx context.Context, o options) ([]string, error) {
	var workers []*worker
	for range o.processes {
		w, err := j.start(ctx)
		if err != nil {
			return nil, err
		}
		defer w.stop()
		workers = append(workers, w)
	}
	loads, failed := make([]int, coldKeys+1), 0
	for round := range loads {
		b := burst{Key: fmt.Sprintf("%scold-%d-%d", keyPrefix, j.Contender, round), At: time.Now().Add(o.phase / 10)}
		if round == coldKeys {
			b.Key, b.Over = fmt.Sprint(absentPrefix, j.Contender), j.NegativeTTL*15/4
		}
		for i, w := range workers {
			b.Calls = (o.calls + i) / len(workers)
			if err := json.NewEncoder(w.in).Encode(b); err != nil {
				return nil, err
			}
		}
		for _, w := range workers {
			var got tally
			if err := w.out.Decode(&got); err != nil {
				return nil, fmt.Errorf("reading from a client process: %w", err)
			}
			loads[round] += got.Loads
			failed += got.Errors
		}
	}
	cold := loads[:coldKeys]
	return []string{fmt.Sprint(slices.Min(cold)), fmt.Sprint(slices.Max(cold)), fmt.Sprint(loads[coldKeys]), fmt.Sprint(failed)}, nil
}

// worker is a client process. It ends with its input.
type worker struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *json.Decoder
}

// start returns a worker once it has connected.
func (j job) start(ctx context.Context) (*worker, error) {
	self, selfErr := os.Executable()
	text, jobErr := json.Marshal(j)
	cmd := exec.CommandContext(ctx, self)
	cmd.Env, cmd.Stderr = append(os.Environ(), workerEnv+"="+string(text)), os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(selfErr, jobErr, inErr, outErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	w := &worker{cmd, in, json.NewDecoder(out)}
	if err := w.out.Decode(&tally{}); err != nil {
		w.stop()
		return nil, fmt.Errorf("starting a client process: %w", err)
	}
	return w, nil
}

func (w *worker) stop() {
	_ = w.cmd.Process.Kill()
	_ = w.cmd.Wait()
}

// work is a client process: it writes an empty tally when it is ready, then one per burst.
func work(ctx context.Context, text string, in io.Reader, out io.Writer) error {
	var j job
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return fmt.Errorf("%s: %w", workerEnv, err)
	}
	db := &origin{latency: j.LoadTime}
	s, err := stampeders(j.NegativeTTL)[j.Contender].connect(ctx, setup{seeds: j.Seeds, load: db.load})
	if err != nil {
		return err
	}
	defer s.close()
	if err := s.warm(ctx, j.Warm); err != nil {
		return err
	}
	var last tally
	for bursts := json.NewDecoder(in); ; {
		if err := json.NewEncoder(out).Encode(last); err != nil {
			return err
		}
		var b burst
		if err := bursts.Decode(&b); err != nil {
			return err
		}
		db.loads.Store(0)
		last.Errors = b.read(ctx, s)
		last.Loads = int(db.loads.Load())
	}
}

// read makes the calls and returns how many failed.
func (b burst) read(ctx context.Context, s store) int {
	var callers sync.WaitGroup
	var failed atomic.Int64
	for i := range b.Calls {
		callers.Go(func() {
			time.Sleep(time.Until(b.At) + b.Over*time.Duration(i)/time.Duration(b.Calls))
			if _, err := s.get(ctx, b.Key); err != nil && !errors.Is(err, client.ErrNotFound) {
				failed.Add(1)
			}
		})
	}
	callers.Wait()
	return int(failed.Load())
}

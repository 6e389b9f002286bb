package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/bench/embed/service"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// queryTime is what the database takes.
const queryTime = 10 * time.Millisecond

// fleet is the instances of a service, with their database. It acts as their orchestrator.
type fleet struct {
	ctx          context.Context
	cancel       context.CancelFunc
	name, binary string
	next         string // the binary after begin, if another
	hotAge       time.Duration
	processes    sync.WaitGroup

	database *httptest.Server
	queries  atomic.Int64
	queried  sync.Map // the keys

	mu    sync.Mutex
	ready []*instance
}

type instance struct {
	service.Config
	process *os.Process
	ended   chan struct{}
	reads   sync.WaitGroup // of the background traffic
}

func newFleet(ctx context.Context, name, binary string) *fleet {
	f := &fleet{name: name}
	f.binary, f.next, _ = strings.Cut(binary, "+")
	f.ctx, f.cancel = context.WithTimeout(ctx, 5*time.Minute)
	f.database = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		f.queries.Add(1)
		f.queried.Store(r.URL.Path, true)
		<-time.After(queryTime)
	}))

	return f
}

func (f *fleet) close() {
	f.cancel()
	f.processes.Wait()
	f.database.Close()
}

func (f *fleet) instances() []*instance {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.ready)
}

func (f *fleet) addrs() (addrs []string) {
	for _, in := range f.instances() {
		addrs = append(addrs, in.Addr)
	}
	return addrs
}

func (f *fleet) ask(in *instance, path string, a ...any) (n int, err error) {
	err = service.Ask(f.ctx, "http://"+in.HTTP+fmt.Sprintf(path, a...), &n)
	return n, err
}

// askAll asks some instances together, and adds their answers up.
func (f *fleet) askAll(some []*instance, path string, a ...any) (int, error) {
	var sum atomic.Int64
	var all errgroup.Group
	for _, in := range some {
		all.Go(func() error {
			n, err := f.ask(in, path, a...)
			sum.Add(int64(n))
			return err
		})
	}

	err := all.Wait()
	return int(sum.Load()), err
}

// begin starts a new cluster, and lets it settle.
func (f *fleet) begin(instances int) error {
	for range instances {
		if err := f.add(1); err != nil {
			return err
		}
	}

	f.binary = cmp.Or(f.next, f.binary)
	<-time.After(5 * time.Second)
	return nil
}

// add starts some instances together, and returns when they get requests.
func (f *fleet) add(instances int) error {
	started := make([]*instance, instances)
	var all errgroup.Group
	for i := range started {
		all.Go(func() (err error) {
			started[i], err = f.start()
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}

	return f.route(append(f.instances(), started...))
}

func (f *fleet) start() (_ *instance, err error) {
	in := &instance{Config: service.Config{Peers: f.addrs(), Database: f.database.URL, HotAge: f.hotAge}, ended: make(chan struct{})}
	for _, addr := range []*string{&in.HTTP, &in.Addr} {
		if *addr, err = proc.FreeAddr("127.0.0.1"); err != nil {
			return nil, err
		}
	}

	config, _ := json.Marshal(in.Config) // it has only text and numbers
	cmd := exec.CommandContext(f.ctx, f.binary, string(config))
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	in.process = cmd.Process
	f.processes.Go(func() { // ends with f.ctx at the latest
		_ = cmd.Wait() // it has printed its error
		close(in.ended)
	})

	return in, proc.Poll(f.ctx, time.Minute, func(context.Context) error {
		_, err := f.ask(in, "/peers/%s", strings.Join(append(in.Peers, in.Addr), ","))
		return err
	})
}

// route sends requests to these instances from now on, and tells groupcache of them.
func (f *fleet) route(to []*instance) error {
	f.mu.Lock()
	f.ready = to
	f.mu.Unlock()

	_, err := f.askAll(to, "/peers/%s", strings.Join(f.addrs(), ","))
	return err
}

// stopOldest sends SIGTERM to some instances, kills them after their grace, and returns how long the last one took.
func (f *fleet) stopOldest(instances int) (time.Duration, error) {
	all := f.instances()
	err := f.route(all[instances:])
	for _, in := range all[:instances] {
		in.reads.Wait()
	}

	began := time.Now()
	for _, in := range all[:instances] {
		_ = in.process.Signal(syscall.SIGTERM) // it may have crashed
		defer time.AfterFunc(service.Grace, func() { _ = in.process.Kill() }).Stop()
	}
	for _, in := range all[:instances] {
		<-in.ended
	}

	return time.Since(began), err
}

package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/rpc"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/testkit/staleness"
)

// workerEnv turns this program into a client process.
const workerEnv = "HOT_BENCH_WORKER"

// Worker is a client process. Its parent calls the methods over standard input and output.
type Worker struct {
	ctx  context.Context
	stop context.CancelFunc
	wire staleness.Wire
}

type pipes struct {
	io.Reader
	io.WriteCloser
}

func serveWorker(ctx context.Context) error {
	w := new(Worker)
	w.ctx, w.stop = context.WithTimeout(ctx, time.Hour) // in case the parent is killed
	err := rpc.Register(w)
	if err == nil {
		rpc.ServeConn(pipes{os.Stdin, os.Stdout})
	}
	return err
}

func openSDK(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Logger = slog.New(slog.DiscardHandler)
	return client.Open(ctx, o)
}

// process is a Worker as its parent sees it.
type process struct {
	*rpc.Client
	cmd *exec.Cmd
}

func withWorkers(ctx context.Context, use func([]process) error) error {
	var all []process
	for range staleness.Processes {
		cmd := exec.CommandContext(ctx, os.Args[0])
		cmd.Env, cmd.Stderr = append(os.Environ(), workerEnv+"=1"), os.Stderr
		in, _ := cmd.StdinPipe() // without a file descriptor, Start fails too
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			return err
		}
		defer cmd.Wait()
		defer cmd.Process.Kill()
		all = append(all, process{rpc.NewClient(pipes{out, in}), cmd})
	}
	return use(all)
}

// Order is the argument of a Worker's methods.
type Order struct {
	Process int
	Seeds   []string
	Length  time.Duration
}

// begin calls a method of all workers, and returns a function that waits for their replies.
func begin[R any](all []process, method string, o Order) func() ([]R, error) {
	replies, faults := make([]R, len(all)), make([]error, len(all))
	var calls sync.WaitGroup
	for i, p := range all {
		own := o
		own.Process = i
		calls.Go(func() { faults[i] = p.Call("Worker."+method, own, &replies[i]) })
	}
	return func() ([]R, error) {
		calls.Wait()
		return replies, errors.Join(faults...)
	}
}

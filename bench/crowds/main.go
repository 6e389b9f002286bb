// Command crowds shows what thousands of connections cost a full cache: entries, resident memory and
// disconnected clients. It says so if the first server, ring-cache, passes its memory bound or evicts
// clearly more than the second, and fails if it drops a healthy client.
// It adds the flags for memory and TLS itself.
//
//	go run ./crowds -server 'ringcache serve --single --addr 127.0.0.1:{port}' -server 'redis-server --port {port}'
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
)

const (
	// boundMiB is by how much a node's resident memory may exceed max-memory.
	boundMiB = 48
	// tolerance is how many more per cent of its entries it may lose than the second server.
	tolerance = 5
)

func main() { report.Main("crowds", run) }

type options struct {
	servers     [][]string
	only        *regexp.Regexp
	connections int
	memoryMiB   int
	certDir     string
}

// result is what one crowd did to one server.
type result struct {
	Crowd   string  `json:"crowd"`
	Server  string  `json:"server"`
	Evicted float64 `json:"evicted_percent"`
	PeakMiB int     `json:"peak_mib"`
	Failed  int     `json:"failed_clients"`
	Failure string  `json:"first_failure,omitempty"`
	WaitMs  int64   `json:"longest_wait_cpu_ms"`
}

func run(args []string, stdout, stderr io.Writer) error {
	out := report.Output{W: stdout}
	o, err := parseFlags(&out, args, stderr)
	if err != nil {
		return err
	}

	if o.certDir, err = os.MkdirTemp("", "crowds"); err != nil {
		return err
	}
	defer os.RemoveAll(o.certDir)
	if err := fleet.WriteCertificate(o.certDir); err != nil {
		return err
	}

	var all []result
	var misses, failures []error
	for _, c := range crowds {
		if !o.only.MatchString(c.name) {
			continue
		}
		results, err := measureAll(o, c)
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", c.name, err))
			continue
		}
		all = append(all, results...)
		if miss := judge(results, o.memoryMiB); miss != nil {
			misses = append(misses, miss)
		}
		if err := results[0].clientFailure(); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", c.name, err))
		}
	}
	if len(all)+len(failures) == 0 {
		return fmt.Errorf("-only %q matches no crowd", o.only)
	}

	err = out.Write(report.ThisMachine(), all, table(o, all))
	for _, miss := range misses {
		fmt.Fprintln(stderr, "missed limit:", miss)
	}
	return errors.Join(err, errors.Join(failures...))
}

// clientFailure is an error of the run, unlike a missed limit: a healthy client must not be dropped.
func (r result) clientFailure() error {
	if r.Failed == 0 {
		return nil
	}

	return fmt.Errorf("%d clients failed, the first with: %s", r.Failed, r.Failure)
}

func parseFlags(out *report.Output, args []string, stderr io.Writer) (options, error) {
	var o options
	f := out.Flags("crowds", stderr)
	f.Func("server", "command line of a server; {port} stands for its port; ring-cache comes first", func(line string) error {
		words := servers.Split(line)
		if len(words) == 0 {
			return errors.New("is empty")
		}
		o.servers = append(o.servers, words)
		return nil
	})
	report.Var(f, &o.only, "only", ".", "run only the crowds whose names match this regular expression", regexp.Compile)
	report.Var(f, &o.connections, "connections", "5000", "connections of a crowd", report.AtLeast(50))
	report.Var(f, &o.memoryMiB, "memory", "128", "memory limit of the servers, in MiB", report.AtLeast(64))

	if err := f.Parse(args); err != nil {
		return o, err
	}
	if len(o.servers) == 0 {
		return o, errors.New("give -server at least once")
	}
	return o, nil
}

// measureAll runs the servers side by side. Most of a trial is waiting, and no figure is wall-clock time.
func measureAll(o options, c crowd) ([]result, error) {
	results := make([]result, len(o.servers))
	faults := make([]error, len(o.servers))

	var trials sync.WaitGroup
	for i, command := range o.servers {
		trials.Go(func() {
			r := &results[i]
			r.Crowd = c.name
			r.Server = filepath.Base(command[0])
			if err := measure(o, c, command, r); err != nil {
				faults[i] = fmt.Errorf("%s: %w", r.Server, err)
			}
		})
	}
	trials.Wait()
	return results, errors.Join(faults...)
}

// judge returns a limit that the first of one crowd's results has missed.
func judge(results []result, memoryMiB int) error {
	switch own := results[0]; {
	case own.PeakMiB > memoryMiB+boundMiB:
		return fmt.Errorf("%s: %d MiB were resident, the bound is %d", own.Crowd, own.PeakMiB, memoryMiB+boundMiB)
	case len(results) > 1 && own.Evicted > results[1].Evicted+tolerance:
		return fmt.Errorf("%s: %.0f %% were evicted, by %s %.0f %%", own.Crowd, own.Evicted, results[1].Server, results[1].Evicted)
	}
	return nil
}

func table(o options, all []result) *report.Table {
	t := &report.Table{
		Name:  "crowds",
		Title: fmt.Sprintf("%d connections on a full cache of %d MiB", o.connections, o.memoryMiB),
		Head:  []string{"crowd, server", "evicted, %", "peak, MiB", "clients failed", "longest PING, ms of CPU"},
	}
	for _, r := range all {
		t.Add(r.Crowd+", "+r.Server, fmt.Sprintf("%.0f", r.Evicted), fmt.Sprint(r.PeakMiB), fmt.Sprint(r.Failed), fmt.Sprint(r.WaitMs))
	}
	return t
}

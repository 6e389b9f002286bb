// Command replies compares two RESP servers on large replies: how long one large
// MGET takes, and how long small GETs wait beside many of them. The servers take
// turns; the figures are medians over the rounds.
//
//	go run ./replies -a 'ringcache serve --addr 127.0.0.1:{port}'
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/child"
)

func main() {
	if err := run(os.Args[1:], os.Stdout, os.Stderr); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "replies:", err)
		os.Exit(1)
	}
}

func run(args []string, stdout, stderr io.Writer) error {
	var lines [2]string
	var l load
	out := report.Output{W: stdout}
	f := flag.NewFlagSet("replies", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&lines[0], "a", "ringcache serve --addr 127.0.0.1:{port}", "command line of server A; {port} stands for its port")
	f.StringVar(&lines[1], "b", "redis-server --save '' --bind 127.0.0.1 --port {port}", "command line of server B")
	f.IntVar(&l.keys, "keys", 300, "keys of one MGET")
	f.IntVar(&l.size, "size", 100_000, "bytes of a value")
	f.IntVar(&l.clients, "clients", 20, "clients that send an MGET at the same time")
	rounds := f.Int("rounds", 7, "rounds")
	f.StringVar(&out.Format, "o", "table", "output: table or json")
	if err := f.Parse(args); err != nil {
		return err
	}
	if min(l.keys, l.size, l.clients, *rounds, len(strings.Fields(lines[0])), len(strings.Fields(lines[1]))) < 1 {
		return errors.New("keys, size, clients and rounds must be positive, and the command lines not empty")
	}
	if err := out.Check(); err != nil {
		return err
	}
	var times [2][len(figures)][]time.Duration
	for turn := range 2 * *rounds {
		side := (turn + turn/2) % 2 // A B B A
		got, err := round(lines[side], l)
		if err != nil {
			return fmt.Errorf("%s: %w", lines[side], err)
		}
		for i, d := range got {
			times[side][i] = append(times[side][i], d)
		}
	}
	t := report.Table{Title: fmt.Sprintf("MGET of %d values of %d B, bursts of %d", l.keys, l.size, l.clients),
		Head: []string{"ms", "A", "B", "A / B"}}
	result := map[string][2]float64{}
	for i, name := range figures {
		a, b := median(times[0][i]).Seconds()*1000, median(times[1][i]).Seconds()*1000
		result[name] = [2]float64{a, b}
		t.Add(name, fmt.Sprintf("%.1f", a), fmt.Sprintf("%.1f", b), fmt.Sprintf("%.2f", a/b))
	}
	return out.Write(report.ThisMachine(), result, &t)
}

func median(d []time.Duration) time.Duration { return slices.Sorted(slices.Values(d))[len(d)/2] }

// round starts a fresh server and measures it.
func round(line string, l load) ([]time.Duration, error) {
	addr, err := child.FreeAddr("127.0.0.1")
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(addr)
	var words []string
	for word := range strings.FieldsSeq(line) {
		words = append(words, strings.NewReplacer("{port}", port, "'", "").Replace(word))
	}
	var g child.Group
	defer g.Close()
	if _, err := g.Start(context.Background(), child.Spec{Binary: words[0], Args: words[1:], Addr: addr}); err != nil {
		return nil, err
	}
	return l.measure(addr)
}

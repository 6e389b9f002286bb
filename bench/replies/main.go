// Command replies compares two RESP servers on large replies: how long one large
// MGET takes, and how long small GETs wait beside many of them. The servers take
// turns; the figures are medians over the rounds.
//
//	go run ./replies -a 'ringcache serve --addr 127.0.0.1:{port}'
package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

func main() { report.Main("replies", run) }

func run(args []string, stdout, stderr io.Writer) error {
	var lines [2]string
	var l load
	out := report.Output{W: stdout}
	f := out.Flags("replies", stderr)
	f.StringVar(&lines[0], "a", "ringcache serve --addr 127.0.0.1:{port}", "command line of server A; {port} stands for its port")
	f.StringVar(&lines[1], "b", "redis-server --save '' --bind 127.0.0.1 --port {port}", "command line of server B")
	f.IntVar(&l.keys, "keys", 300, "keys of one MGET")
	f.IntVar(&l.size, "size", 100_000, "bytes of a value")
	f.IntVar(&l.clients, "clients", 20, "clients that send an MGET at the same time")
	rounds := f.Int("rounds", 7, "rounds")
	if err := f.Parse(args); err != nil {
		return err
	}
	if min(l.keys, l.size, l.clients, *rounds, len(strings.Fields(lines[0])), len(strings.Fields(lines[1]))) < 1 {
		return errors.New("keys, size, clients and rounds must be positive, and the command lines not empty")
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
		a, b := report.Median(times[0][i]).Seconds()*1000, report.Median(times[1][i]).Seconds()*1000
		result[name] = [2]float64{a, b}
		t.Add(name, fmt.Sprintf("%.1f", a), fmt.Sprintf("%.1f", b), fmt.Sprintf("%.2f", a/b))
	}
	return out.Write(report.ThisMachine(), result, &t)
}

// round starts a fresh server and measures it.
func round(line string, l load) ([]time.Duration, error) {
	p, err := servers.Start(servers.Split(line)...)
	if err != nil {
		return nil, err
	}
	defer p.Kill()
	return l.measure(p.Addr)
}

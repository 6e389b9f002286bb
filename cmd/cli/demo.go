package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// demo sends Zipf traffic through the SDK until ctx ends and keeps one line on
// a terminal, or a line every five seconds elsewhere.
func demo(ctx context.Context, w io.Writer, seeds []string) error {
	// With the default timeout, a compiler on the same machine would look like a fault of the cache.
	c, err := client.Open(ctx, client.Options{Seeds: seeds, Name: "demo", Timeout: 2 * time.Second})
	if err != nil {
		return fmt.Errorf("demo traffic: %w", err)
	}
	defer c.Close()
	o := workload.DemoOptions{Cache: workload.NewSDKCache(c), Seed: uint64(time.Now().UnixNano()), Warm: true}
	terminal := isTerminal(w)
	if !terminal {
		o.Every = 5 * time.Second
	}
	fmt.Fprintf(w, "  demo        cache-aside reads of 100,000 keys, Zipf 0.99, 5,000 requests/s; 5%% are for new keys\n\n")
	o.Report = func(s workload.DemoStats) {
		if terminal {
			steer(w, eraseLine)
			fmt.Fprintf(w, "%s  nodes %d", s, len(c.Nodes()))
			return
		}
		fmt.Fprintf(w, "%s  nodes %d\n", s, len(c.Nodes()))
	}
	err = workload.Demo(ctx, o)
	if terminal {
		fmt.Fprintln(w)
	}
	return err
}

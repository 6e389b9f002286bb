//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// History lives in memory, but members keep each other's rows and events.
func TestHistoryPassesBetweenReleases(t *testing.T) {
	t.Parallel() // most of it is waiting
	addrs := []string{freeAddr(t), freeAddr(t)}
	for i, binary := range []string{oldBinary(t), current} {
		serve(t, binary, addrs[i], "--seeds", addrs[0], "--cluster-secret", clusterSecret, "--join-steps", "1")
	}
	cluster(t, current, addrs[1], "wait", "--nodes", "2", "--timeout", limit.String())
	for i, writer := range addrs {
		reader, name := addrs[1-i], fmt.Sprint("gauge", i)
		reply(t, writer, "RING", "NOTE", "note of "+name)
		must(t, proc.Poll(t.Context(), limit, func(context.Context) error {
			reply(t, writer, "RING", "GAUGE", name, "12.5")
			past, err := ask(t.Context(), reader, "RING", "HISTORY", "NODE", writer)
			must(t, err)
			values := field(past, "gauges", "values").Elems
			switch {
			case past.Err() != nil: // the reader waits only briefly for a busy writer
				return past.Err()
			case field(past, "gauges", "name").Text() != name || len(values) == 0 || values[0].Float != 12.5:
				return fmt.Errorf("%s does not have the rows of %s", reader, writer)
			case !strings.Contains(reply(t, reader, "RING", "HISTORY", "EVENTS").Text(), "note of "+name):
				return fmt.Errorf("%s does not have the events of %s", reader, writer)
			}
			return nil
		}))
	}
}

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

func TestTurnoverEndsOnlyWhenTheMissesFillTheMemory(t *testing.T) {
	t.Parallel()
	cluster, err := machines.StartValkey(t.Context(), machines.Layout{Binary: redistest.Program(t, rival), Machines: 3, Memory: 32 << 20})
	must(t, err)
	defer cluster.Close()

	// The application is told of 1 MiB, which is 128 values.
	turnOver := func(values int) (missed int, err error) {
		s := setting{Seed: 1, Machines: 1, Memory: 1, Rows: values, RowSize: 8 << 10, Logins: 10, Locks: 10, Timeout: time.Minute}.drawn()
		s.Writes = 0
		app := newApplication(&s, cluster.Addrs())
		defer app.close()

		return app.turnOver(t.Context(), cluster.Addrs())
	}

	if missed, err := turnOver(100_000); err != nil || missed < 128 {
		t.Errorf("%d values missed: %v", missed, err)
	}
	if _, err := turnOver(1); err == nil || !strings.Contains(err.Error(), "lower -fits") {
		t.Errorf("with data that fits: %v", err)
	}
}

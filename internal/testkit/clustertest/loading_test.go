package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestOnlyASlowLoadAfterAHandoverRefusesClients(t *testing.T) {
	for _, tc := range []struct {
		name    string
		stop    func(*rebooted)
		load    time.Duration
		refused time.Duration
		lines   int
	}{
		{"a handover", func(c *rebooted) { c.term("a") }, 8 * time.Second, 6 * time.Second, 2},
		{"a quick load", func(c *rebooted) { c.term("a") }, time.Second, 0, 0},
		{"SIGTERM to all", func(c *rebooted) { c.term("a", "b", "c") }, 8 * time.Second, 0, 2},
		{"a stop of all", func(c *rebooted) { c.stopAndKeep("a", "b", "c") }, 8 * time.Second, 0, 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var refused time.Duration
			slowDisk := func(o *node.Options) {
				o.Engine.OnLoad = func(engine.Load) { pass(tc.load) }
				o.RefuseClients = func() (func(), error) {
					began := time.Now()
					return func() { refused += time.Since(began) }, nil
				}
			}

			withSessions(t, slowDisk, func(c *rebooted) {
				tc.stop(c)
				c.open("a")

				c.log.mu.Lock()
				defer c.log.mu.Unlock()

				lines := strings.Count(c.log.text.String(), "loading the entries of the previous process")
				if refused != tc.refused || lines != tc.lines {
					t.Errorf("clients were refused for %v, with %d lines in the log; want %v and %d", refused, lines, tc.refused, tc.lines)
				}
			})
		})
	}
}

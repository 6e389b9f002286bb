package clustertest

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestGoodRestartWarnedOfDroppedEntries(t *testing.T) {
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			o.DataDir = filepath.Join(dir, o.Host)
			o.Logger = slog.New(slog.NewTextHandler(log, nil))
		}
		store := func(value string) {
			for i := range 50 {
				s.Follow(3, "a", "SET", fmt.Sprint("page:", i), value)
			}
		}

		s.Add("a", "a")
		b := s.Add("b", "a").Node
		s.Settled(everySlot()...)
		store("old")

		if err := errors.Join(b.Drain(t.Context()), b.Close()); err != nil {
			t.Fatal(err)
		}
		s.Kill("b")
		store("new")

		s.Add("b", "a")
		s.Settled(everySlot()...)
		pass(2 * time.Second)
	})

	text, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), "reason=changed_elsewhere") || strings.Contains(string(text), `WARN msg="dropped`) {
		t.Errorf("want a note of the changed keys, and no warning:\n%s", text)
	}
}

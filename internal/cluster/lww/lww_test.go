package lww

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

type setting struct {
	Key, Value string
	Stamp      uint64
}

func settings() Schema[setting] {
	return Schema[setting]{Name: "settings", Command: "RC.SETTINGS", File: "settings.json",
		Stamp: func(s setting) uint64 { return s.Stamp },
		Merge: func(a, b []setting) []setting {
			return Latest(a, b, func(s setting) string { return s.Key }, func(x, y setting) int {
				return cmp.Or(cmp.Compare(x.Key, y.Key), cmp.Compare(y.Stamp, x.Stamp), cmp.Compare(x.Value, y.Value))
			})
		},
		Codec: JSON(1, "settings", func(s setting) error {
			if s.Key == "" {
				return errors.New("a setting has no key")
			}
			return nil
		})}
}

// cluster is members that call each other, unless they are split.
type cluster struct {
	maps  []*Map[setting]
	split atomic.Bool
	calls atomic.Int64
	stop  func()
}

// start makes a member for each clock, which stands still at that time. The first one saves to dir.
func start(t *testing.T, schema Schema[setting], dir string, clocks ...int64) *cluster {
	c := &cluster{}
	var members []topology.Member
	for i := range clocks {
		members = append(members, topology.Member{ID: topology.NodeID{byte(i)}, Host: "host", Port: uint16(i + 1)})
	}
	type handler = func([][]byte, *resp.Writer)
	handlers := make([]map[string]handler, len(clocks))
	call := func(_ context.Context, addr string, command []byte) (resp.Value, error) {
		c.calls.Add(1)
		if c.split.Load() {
			return resp.Value{}, errors.New("unreachable")
		}
		request, _, _ := new(resp.ReplyParser).Next(command, nil)
		var words [][]byte
		for _, e := range request.Elems {
			words = append(words, e.Str)
		}
		to := slices.IndexFunc(members, func(m topology.Member) bool { return m.Addr() == addr })
		var w resp.Writer
		handlers[to][string(words[0])](words, &w)
		reply, _, err := new(resp.ReplyParser).Next(w.Buf, nil)
		return reply, err
	}
	ctx, cancel := context.WithCancel(t.Context())
	for i, clock := range clocks {
		r := NewReplicator(ctx, Options{Self: members[i].ID, Members: func() []topology.Member { return members }, Call: call,
			Handle:  func(command string, h handler) { handlers[i] = map[string]handler{command: h} },
			DataDir: dir, Now: func() int64 { return clock }, Logger: slog.New(slog.DiscardHandler)})
		c.maps = append(c.maps, Open(r, schema, nil))
		dir = ""
	}
	var wg sync.WaitGroup
	for _, m := range c.maps {
		wg.Go(m.r.Run)
	}
	c.stop = func() {
		cancel()
		wg.Wait()
	}
	t.Cleanup(c.stop)
	return c
}

func (c *cluster) set(member int, key, value string) {
	c.maps[member].Write(func(_ []setting, stamp uint64) []setting { return []setting{{key, value, stamp}} })
	synctest.Wait()
}

func (c *cluster) expect(t *testing.T, want ...setting) {
	t.Helper()
	for i, m := range c.maps {
		if got := m.Records(); !slices.Equal(got, want) {
			t.Errorf("member %d has %v, want %v", i, got, want)
		}
	}
}

func TestALaterWriteWinsAgainstAFasterClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, settings(), "", 9000, 5, 5)
		c.set(0, "k", "first")
		c.set(1, "k", "second")
		c.expect(t, setting{"k", "second", 9001})
	})
}

func TestWritesDuringASplitAreRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, settings(), "", 10, 20)
		c.split.Store(true)
		c.set(0, "both", "older")
		c.set(0, "left", "kept")
		c.set(1, "both", "newer")
		c.split.Store(false)
		<-time.After(repairPeriod)
		synctest.Wait()
		c.expect(t, setting{"both", "newer", 20}, setting{"left", "kept", 11})
	})
}

func TestAnEmptyRareMapStaysIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		schema := settings()
		schema.Rare = true
		c := start(t, schema, "", 1, 1)
		<-time.After(10 * repairPeriod)
		if n := c.calls.Load(); n != 0 {
			t.Errorf("%d exchanges", n)
		}
	})
}

func TestLearnedRecordsOutliveTheProcess(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := start(t, settings(), dir, 7, 7)
		c.set(1, "k", "v")
		c.stop()
		start(t, settings(), dir, 7).expect(t, setting{"k", "v", 7})
	})
	text, err := os.ReadFile(filepath.Join(dir, "settings.json"))
	if !strings.HasPrefix(string(text), "{\n \"format\": 1,\n \"settings\": [\n  {\n") {
		t.Errorf("the file has %q (%v)", text, err)
	}
}

func TestJSONNamesWhatItCannotRead(t *testing.T) {
	for text, want := range map[string]string{
		`{"Format":1,"SETTINGS":[{"Key":"k"}],"later":1}`: "",
		`{"format":2,"settings":{"other":"shape"}}`:       "have format 2, and this release reads format 1",
		`{"format":1,"settings":[{}]}`:                    "has no key",
		`{"format":1,"settings":[`:                        "unexpected end",
	} {
		records, err := settings().Codec.Decode([]byte(text))
		if want == "" && len(records) != 1 || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, %v", text, records, err)
		}
	}
}

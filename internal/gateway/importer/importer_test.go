package importer

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

type talk = func(string, ...string) resp.Value

// newCluster starts a node whose window is open.
func newCluster(t *testing.T) (*Cluster, talk) {
	n, err := clustertest.OpenReal(func(o *node.Options) { o.MaxValue, o.WindowSettle, o.Logger = 4096, 1, slog.New(slog.DiscardHandler) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	clustertest.Talk(t, n.Addr)("ring window open")
	c, err := Connect(t.Context(), respclient.Options{}, n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, clustertest.Talk(t, n.Addr)
}

func wantCopy(t *testing.T, c *Cluster, from []Source, force bool, want string) {
	t.Helper()
	r, err := c.Copy(t.Context(), from, CopyOptions{Force: force})
	reasons := map[string][]string{}
	for reason, tally := range r.Reasons {
		reasons[reason] = tally.Examples
	}
	if got := fmt.Sprintf("%d stored, %d refused, %v %v", r.Stored, r.Refused, reasons, err); !strings.Contains(got, want) {
		t.Errorf("%s; want %s", got, want)
	}
}

// snapshot has the key k. meanwhile runs after that was read.
type snapshot struct {
	Source
	taken     time.Time
	meanwhile func()
}

func (s snapshot) String() string              { return "snapshot" }
func (s snapshot) Taken() time.Time            { return s.taken }
func (s snapshot) Check(context.Context) error { return nil }
func (s snapshot) Read(_ context.Context, _ int, yield func(Entry) error) error {
	s.meanwhile()
	return yield(Entry{Key: []byte("k"), Value: []byte("old")})
}

func overtakenBy(t *testing.T, command, report, value string) {
	c, ours := newCluster(t)
	wantCopy(t, c, []Source{snapshot{taken: time.Now().Add(time.Second), meanwhile: func() { ours(command) }}}, false, report)
	if got := ours("get k").Text(); got != value {
		t.Errorf("after %s the key is %q", command, got)
	}
}

// RedisShake 818, RIOT 150.
func TestDeletedValueReturnsByACopy(t *testing.T) {
	overtakenBy(t, "del k", "1 refused", "")
	overtakenBy(t, "flushall", "the window has ended", "")
}

// RedisShake 784.
func TestNewerValueOverwritten(t *testing.T) { overtakenBy(t, "set k new", "1 refused", "new") }

func TestOldSnapshotNeedsForceAndAnEmptyCluster(t *testing.T) {
	c, _ := newCluster(t)
	from := []Source{snapshot{taken: time.Now().Add(-time.Hour), meanwhile: func() {}}}
	wantCopy(t, c, from, false, "could bring back deleted values")
	wantCopy(t, c, from, true, "1 stored")
	wantCopy(t, c, from, true, "this one has 1 keys")
}

// RedisShake 981, migr8 1, redis 3655: a TTL of 0 or -2 was taken for none, or one value got another's.
func TestTTLLostOrInherited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Window{ahead: -time.Now().UnixMilli()}
		w.MaxKey, w.MaxValue = 1, 1
		for ttls, want := range map[[2]int64]string{
			{-1, -1}: "[0 v]", {500, 900}: "[400 v PXAT 400]", {900, 500}: "[400 v PXAT 400]", {-1, 500}: "[400 v PXAT 400]",
			{500, -1}: "[400 v PXAT 400]", {1, 0}: Gone, {-1, -2}: Gone, {-2, -1}: Gone, {100, 100}: Gone,
		} {
			e, err := ParseEntry([]byte("k"), time.Now().Add(-100*time.Millisecond),
				[]resp.Value{{Kind: resp.Integer, Int: ttls[0]}, {Kind: resp.Bulk, Str: []byte("v")}, {Kind: resp.Integer, Int: ttls[1]}})
			got := w.Unfit(&e)
			if got == "" {
				got = fmt.Sprintf("%s", w.Offer(&e)[4:])
			}
			if got != want || err != nil {
				t.Errorf("%v: %s, %v; want %s", ttls, got, err, want)
			}
		}
	})
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for size, want := range map[int]time.Duration{10: 2 * time.Second, 5000: 10 * time.Second} {
			l, began := limiter{keys: 500, bytes: 500_000}, time.Now()
			for range 1000 {
				l.wait(t.Context(), size)
			}
			if took := time.Since(began); took > want || took < want-maxBurst {
				t.Errorf("values of %d bytes took %v, want %v", size, took, want)
			}
		}
		b, began := backoff{}, time.Now()
		for _, ms := range []time.Duration{1, 3, 100, 2} {
			b.after(t.Context(), ms*time.Millisecond)
		}
		if rest := time.Since(began); rest != 400*time.Millisecond {
			t.Errorf("rested %v after one slow answer", rest)
		}
	})
}

func TestFastClockMakesAnOldSnapshotLookNew(t *testing.T) {
	c, _ := newCluster(t)
	from := []Source{snapshot{taken: time.Now().Add(time.Hour), meanwhile: func() {}}}
	wantCopy(t, c, from, false, "ahead of the cluster's clock")
	wantCopy(t, c, from, true, "1 stored")
	wantCopy(t, c, from, true, "needs an empty cluster")
}

package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node/setting"
)

func TestAdvertised(t *testing.T) {
	for _, tc := range []struct {
		name, advertise, host string
	}{
		{"address of the listener", "", "127.0.0.1"},
		{"a name", "cache.example", "cache.example"},
		{"an address with a port", "10.0.0.1:9000", "10.0.0.1"},
		{"IPv6", "2001:db8::1", "2001:db8::1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := Options{Values: setting.Values{Addr: "127.0.0.1:0", Advertise: tc.advertise}}
			ln, err := o.listen()
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			host, port, err := o.advertised(t.Context(), ln)
			if err != nil || host != tc.host || port == 0 {
				t.Errorf("%q %d %v", host, port, err)
			}
			if strings.HasSuffix(tc.advertise, ":9000") && port != 9000 {
				t.Errorf("port %d", port)
			}
		})
	}
}

func TestGossipBindWithoutAnIP(t *testing.T) {
	o := Options{Values: setting.Values{GossipAddr: ":17001"}}
	if got := o.gossipBind(nil); got != "0.0.0.0:17001" {
		t.Error(got)
	}
}

// fullBoard is a registry whose first calls fail.
type fullBoard struct {
	allSeeds
	fail   int
	calls  []time.Time
	listed bool
}

func (b *fullBoard) Register(ctx context.Context, _ string) error {
	b.calls = append(b.calls, time.Now())
	if len(b.calls) <= b.fail {
		return errors.New("the board is full")
	}

	b.listed = true
	<-ctx.Done()
	b.listed = false

	return nil
}

// A registry that refuses is asked again, less and less often, and every 30 s at the
// end.
func TestRegistrationIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fullBoard{fail: 8}
		began := time.Now()
		reg := register(b, "a:1", slog.New(slog.NewTextHandler(io.Discard, nil)))
		<-time.After(5 * time.Minute)
		synctest.Wait()
		if !b.listed {
			t.Errorf("not listed after %d calls", len(b.calls))
		}
		var at []float64
		for _, c := range b.calls {
			at = append(at, c.Sub(began).Seconds())
		}
		want := []float64{0, 1, 3, 7, 15, 31, 61, 91, 121}
		if len(at) != len(want) || at[3] != want[3] || at[8] != want[8] {
			t.Errorf("called after %v s, want %v", at, want)
		}
		reg.end()
		reg.end()
		if b.listed {
			t.Error("listed after the end")
		}
		var none *registration
		none.end()
		if register(allSeeds{}, "a:1", nil) != nil {
			t.Error("a Discovery that lists nobody is a registration")
		}
	})
}

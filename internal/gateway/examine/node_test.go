package examine

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// A node stands in for Redis here, so that make test examines something too.
func TestLargeValueIsFoundOnANode(t *testing.T) {
	n, err := clustertest.OpenReal(func(o *node.Options) {
		o.MaxValue = 1 << 20
		o.Logger = slog.New(slog.DiscardHandler)
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()

	say := clustertest.Talk(t, n.Addr)
	say("set small 1")
	say("set large", strings.Repeat("x", 300_000))

	servers, err := importer.OpenRedis(t.Context(), respclient.Options{}, n.Addr, "")
	if err != nil {
		t.Fatal(err)
	}
	defer servers[0].Close()

	r, err := Run(t.Context(), servers, Options{Sample: 100, Objections: func(map[string]string) map[string]string { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	if r.Keys != 2 || r.Sampled != 2 || !strings.Contains(fmt.Sprint(r.Findings), "300000 bytes") {
		t.Errorf("%+v", r)
	}
}

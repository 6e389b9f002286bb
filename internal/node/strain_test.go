package node

import (
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/transport/server"
)

func TestSlowNodeDidNotSayWhy(t *testing.T) {
	const heavy = "client.heavy 10.0.0.9 (75%, 40) "
	for name, c := range map[string]struct {
		quota                string
		cpuMS, stallMS, rate int64
		overloaded           bool
		want                 string
	}{
		"with room":       {quota: "25000", cpuMS: 200, rate: 9000},
		"throttled":       {quota: "25000", cpuMS: 245, rate: 9000, overloaded: true, want: "cpu.throttled 250 " + heavy},
		"without a limit": {quota: "max", cpuMS: 1500},
		"saturated":       {quota: "max", cpuMS: 1900, want: heavy + event.CauseSaturated},
		"delayed":         {quota: "max", cpuMS: 50, stallMS: 60, rate: 9000, overloaded: true},
		"stalled":         {quota: "max", cpuMS: 50, stallMS: 400, want: heavy},
	} {
		var got strings.Builder
		r := strainReporter{
			strain: selfcheck.Strain{Root: fstest.MapFS{"sys/fs/cgroup/cpu.max": {Data: []byte(c.quota + " 100000")}}, Cores: 2},
			heaviest: func(int) []server.ClientLoad {
				return []server.ClientLoad{{Host: "10.0.0.9", Share: 0.75, Connections: 40}}
			},
			record: func(e event.Event) { got.WriteString(string(e.Code) + " " + e.Arg(0) + " " + e.Cause) },
		}
		for second := range int64(50) {
			r.look(time.Unix(1e9+second, 0), &history.Values{history.CPU: second * c.cpuMS * 1000, history.Stall: c.stallMS * 1000, history.Commands: second * c.rate})
		}

		if r.overloaded != c.overloaded {
			t.Errorf("%s: overloaded is %v", name, r.overloaded)
		}
		if got.String() != c.want {
			t.Errorf("%s: recorded %q, want %q", name, &got, c.want)
		}
	}
}

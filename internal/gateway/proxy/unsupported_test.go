package proxy

import (
	"strings"
	"testing"
)

func TestRefusalsLeaveNoTrace(t *testing.T) {
	node := startRing(t, 1)[0].Addr
	p := startProxy(t, Options{}, node)
	c := dial(t, p.Addr())
	for range 3 {
		for _, line := range []string{"BRPOP jobs 1", "SLOWLOG GET", "MULTI", "INCR a", "INCR b", "EXEC"} {
			c.do(line)
		}
	}

	text := c.do("INFO everything")
	for _, want := range []string{"errorstat_CROSSSLOT:count=3", "cmdstat_exec:calls=3", "command=exec,reason=cross-slot,count=3",
		"command=brpop,reason=unsupported,count=3", "command=slowlog|get,reason=not-proxied,count=3"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is not in %s", want, text)
		}
	}

	direct := dial(t, node)
	eventually(t, "the node hears of the transaction", func() bool {
		text = direct.do("RING EVENTS")
		return strings.Contains(text, "EXEC from")
	})
	if strings.Count(text, "BRPOP from") != 1 || strings.Contains(text, "SLOWLOG") {
		t.Errorf("want one event for the queue, and none for the tool: %s", text)
	}
}

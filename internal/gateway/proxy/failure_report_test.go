package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func allText(v resp.Value) string {
	text := string(v.Str)
	for _, e := range v.Elems {
		text += " " + allText(e)
	}
	return text
}

func TestFailedRequestsShowedOnNoNode(t *testing.T) {
	withReplicas(t, 0, Options{}, func(f *freezer) {
		cutOff := func(cut bool) {
			for _, name := range []string{"a", "b", "c"} {
				f.sim.Net.Block("proxy", name, cut)
			}
		}

		f.want("INCR $a", "-ERR...") // the application's own fault
		cutOff(true)
		// In one pipeline both would fail at the same instant, and either could be the last.
		f.want("GET $a", failedReply)
		f.want("DEL $b", failedReply)
		<-time.After(2 * failuresEvery)
		cutOff(false)
		<-time.After(3 * failuresEvery)

		u := f.proxy.sides[New]
		events := u.ask(f.t.Context(), f.proxy.own, u.nodes(), []byte("RING"), []byte("EVENTS"))
		text := ""
		for _, v := range events {
			text += allText(v)
		}
		if strings.Count(text, "proxy.failed") != 1 || !strings.Contains(text, "failed 2 requests") {
			t.Errorf("want one report of two requests: %s", text)
		}
		if last := f.proxy.latestFailure(); !strings.HasPrefix(last, "b:7001: ") || !strings.Contains(text, last) {
			t.Errorf("want the last error, which is about b, in the report; it is %q: %s", last, text)
		}
	})
}

//go:build integration

package server

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

var monitorHead = regexp.MustCompile(`^\d{10,}\.\d{6} \[0 127\.0\.0\.1:\d+\] `)

// The same commands are sent to a real Redis and to a Server, each with a
// monitor; what the monitors see must be equal but for times and ports.
func TestMonitorAsRedis(t *testing.T) {
	redis := redistest.StartRedis(t, "--cluster-enabled", "yes", "--requirepass", "secret").Addr
	s, _ := start(t, Options{Password: "secret"})
	lines := []string{"AUTH secret", "AUTH default wrong", "HELLO 3 AUTH default secret SETNAME me", "HELLO 2", "PING", `ECHO "a\x00b\"\\\n\t\xff"`,
		"nosuch command", "GET", "CONFIG GET maxmemory", "CLIENT ID", "MULTI", "PING inside", "DISCARD", "SUBSCRIBE a", "RESET", "PING", "QUIT"}
	see := func(addr string) string {
		m := dialAddr(t, addr)
		m.ask("AUTH secret", "OK")
		m.ask("MONITOR", "OK")
		speak(addr, strings.Join(lines, "\r\n")+"\r\n")
		speak(addr, "AUTH secret\r\nECHO end\r\n")
		var out []string
		for {
			v, err := m.value()
			if err != nil {
				t.Fatal(err)
			}
			text := textOf(v)
			head := monitorHead.FindString(text)
			if head == "" {
				t.Fatalf("%q", text)
			}
			text = text[len(head):]
			if text == `"ECHO" "end"` {
				return strings.Join(out, "\n")
			}
			out = append(out, text)
		}
	}
	want, got := see(redis), see(s.Addr().String())
	want = withoutMulti(want) // the fake node knows no transactions
	got = withoutMulti(got)
	if want != got {
		t.Errorf("redis:\n%s\nring-cache:\n%s", want, got)
	}
}

func withoutMulti(s string) string {
	var out []string
	for _, l := range strings.Split(s, "\n") {
		if l != `"MULTI"` && l != `"DISCARD"` && l != `"PING" "inside"` {
			out = append(out, l)
		}
	}
	return strings.Join(out, "\n")
}

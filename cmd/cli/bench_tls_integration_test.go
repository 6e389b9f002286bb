//go:build integration

package cli

import (
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// A redis-server with TLS is loaded like one without.
func TestBenchOnRedisOverTLS(t *testing.T) {
	server := redistest.Program(t, "redis-server")
	a := newAuthority(t)
	cert, key := a.issue("redis", false)
	port := freePorts(t, 1)
	redis := exec.CommandContext(t.Context(), server, "--port", "0", "--tls-port", strconv.Itoa(port), "--tls-cert-file", cert, "--tls-key-file", key,
		"--tls-ca-cert-file", a.ca, "--tls-auth-clients", "no", "--save", "", "--loglevel", "warning")
	if err := redis.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		redis.Process.Kill()
		redis.Wait()
	})
	for until := time.Now().Add(time.Minute); ; <-time.After(10 * time.Millisecond) {
		if nc, err := net.Dial("tcp", devAddr(port)); err == nil {
			nc.Close()
			break
		} else if time.Now().After(until) {
			t.Skipf("this redis-server does not speak TLS: %v", err)
		}
	}
	out, _ := runTo(t, exitOK, command(t, nil, "bench", "--rate", "0", "--pipeline", "8", "--conns", "4", "--keys", "500", "--warmup", "0s", "--duration", "1s",
		"-o", "json", "--tls", "--tls-ca", a.ca, devAddr(port)))
	if r := benchReport(t, out); r.Cluster || r.All.Requests < 100 || r.Misses+r.Errors > 0 {
		t.Errorf("%+v", r)
	}
}

// redis-cli speaks TLS with a cluster: it follows MOVED to the other nodes, and looks
// at all of them.
func TestRedisCLIOverTLS(t *testing.T) {
	program := redistest.Program(t, "redis-cli")
	a := newAuthority(t)
	base, stop := tlsNodes(t, a, 3)
	cert, key := a.issue("client", false)
	cli := func(stdin string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), program, append([]string{"--tls", "--cacert", a.ca, "--cert", cert, "--key", key, "-p", strconv.Itoa(base)}, args...)...)
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("redis-cli %s: %v: %s", strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	var sets strings.Builder
	for i := range 60 {
		fmt.Fprintf(&sets, "set key:%d value\nget key:%d\n", i, i)
	}
	if out := cli(sets.String(), "-c"); strings.Count(out, "value") < 60 || strings.Contains(out, "rror") {
		t.Errorf("60 keys by -c: %s", out)
	}
	if out := cli("", "-3", "hello"); !strings.Contains(out, "proto") || !strings.Contains(out, "3") {
		t.Error(out)
	}
	contains(t, cli("", "--cluster", "check", devAddr(base)), "60 keys in 3 ", "[OK] All nodes agree about slots configuration", "[OK] All 16384 slots covered")
	contains(t, cli("", "--cluster", "info", devAddr(base)), "[OK] 60 keys in 3 ")
	contains(t, cli("", "--bigkeys"), "Biggest string found")
	stop()
}

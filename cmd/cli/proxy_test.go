package cli

import (
	"context"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// A plain proxy stands in front of the proxy of a node that demands TLS, a certificate and a password.
func TestProxyWithTLSMetricsAndDrain(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits for a drain")
	}
	a, base := newAuthority(t), freePorts(t, 4)
	inner, outer, ops := devAddr(base+1), devAddr(base+2), devAddr(base+3)
	cert, key := a.issue("node", false)
	node := start(t, command(t, nil, "serve", "--addr", devAddr(base), "--proxy-addr", inner, "--max-memory", "64mb", "--password", "pw",
		"--timeout", "30s", "--tls-cert", cert, "--tls-key", key, "--tls-ca", a.ca))
	args := []string{"proxy", "--addr", outer, "--admin", ops, "--upstream", inner, "--timeout", "30s",
		"--upstream-tls-ca", a.ca, "--upstream-tls-cert", cert, "--upstream-tls-key", key}
	_, stderr := runTo(t, exitStart, command(t, nil, args...))
	contains(t, stderr, "upstream-password")

	p := start(t, command(t, []string{"RINGCACHE_UPSTREAM_PASSWORD=pw"}, args...))
	contains(t, call(t, outer, "MSET a 1 b 2")+call(t, outer, "EXISTS a b"), "+OK:2")
	samples := scrape(t, ops)
	for _, name := range []string{"ready", `requests_total{command="mset"}`, `seconds_total{command="mset",part="upstream"}`,
		`node_requests_total{node="` + inner + `"}`, "request_duration_seconds_count"} {
		if samples["ringcache_proxy_"+name] <= 0 {
			t.Errorf("no %s", name)
		}
	}
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	ctx, cancel := context.WithTimeout(t.Context(), callLimit)
	defer cancel()
	if err := clustertest.Await(ctx, "/readyz to fail", func() bool {
		r, err := http.Get("http://" + ops + "/readyz")
		return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusServiceUnavailable
	}); err != nil {
		t.Fatal(err)
	}
	contains(t, call(t, outer, "INCR a"), ":2")
	p.stop(t, 0)
	node.stop(t, syscall.SIGTERM)
}

func TestProxyOfANodeDoesNotRefuseValuesBelowARaisedLimit(t *testing.T) {
	t.Parallel()
	base := freePorts(t, 2)
	addr, front := devAddr(base), devAddr(base+1)
	node := start(t, command(t, nil, "serve", "--addr", addr, "--proxy-addr", front, "--max-memory", "64mb", "--timeout", "30s"))
	ctx, cancel := context.WithTimeout(t.Context(), callLimit)
	defer cancel()
	if err := clustertest.Await(ctx, "the proxy to listen", func() bool {
		conn, err := net.Dial("tcp", front)
		return err == nil && conn.Close() == nil
	}); err != nil {
		t.Fatal(err)
	}
	set := "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$300000\r\n" + strings.Repeat("v", 300000)
	if err := clustertest.Await(ctx, "the command that raises the limit", func() bool {
		return strings.Contains(call(t, front, set), "limit 262144; raise max-value (ringcache cluster max-value SIZE)")
	}); err != nil {
		t.Fatal(err)
	}
	contains(t, call(t, addr, "CONFIG SET max-value 1mb"), "+OK")
	if err := clustertest.Await(ctx, "the value to pass", func() bool { return call(t, front, set) == "+OK" }); err != nil {
		t.Fatal(err)
	}
	node.stop(t, syscall.SIGTERM)
}

func TestProxyUsageErrors(t *testing.T) {
	for want, args := range map[string][]string{
		"upstream is missing":     {"proxy"},
		"needs upstream-password": {"proxy", "--upstream", "127.0.0.1:1", "--upstream-username", "u"},
		"add proxy-addr":          {"serve", "--upstream", "127.0.0.1:1"},
	} {
		_, stderr := runTo(t, exitUsage, command(t, nil, args...))
		contains(t, stderr, want)
	}
}

package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// Each suggestion is run with nothing in its environment but the password.
func TestSuggestedCommandLackedWhatCameFromTheEnvironment(t *testing.T) {
	a, addr := newAuthority(t), devAddr(freePorts(t, 1))
	file := filepath.Join(t.TempDir(), "ring.yaml")
	cert, key := a.issue("node", false)
	text := fmt.Sprintf("addr: %s\nmax-memory: 16mb\npassword: right\nusers: li on >secret ~* +@all\n"+
		"tls-cert: %s\ntls-key: %s\ntls-ca: %s\ntls-auth-clients: no\n", addr, cert, key, a.ca)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	node := start(t, command(t, nil, "serve", "--config", file))
	defer node.stop(t, syscall.SIGTERM)
	password := []string{"RINGCACHE_PASSWORD=secret"}
	for _, c := range []struct{ first, then []string }{
		{append([]string{"RINGCACHE_ADDR=" + addr, "RINGCACHE_TLS_CA=" + a.ca, "RINGCACHE_USER=li"}, password...), password},
		{[]string{"RINGCACHE_CONFIG=" + file}, nil},
	} {
		_, stderr := runTo(t, exitFailed, command(t, c.first, "cluster", "drain", "nobody"))
		found := regexp.MustCompile("`ringcache (.*)`").FindStringSubmatch(stderr)
		if found == nil || strings.Contains(stderr, "secret") {
			t.Fatal(stderr)
		}
		stdout, _ := runTo(t, exitOK, command(t, c.then, strings.Fields(strings.ReplaceAll(found[1], "'", ""))...))
		contains(t, stdout, addr)
	}

	// Whoever has left something out is told how to give it.
	_, stderr := runTo(t, exitFailed, command(t, password, "top", "--addr", addr, "--tls"))
	contains(t, stderr, "--tls-ca")
	_, stderr = runTo(t, exitUsage, command(t, nil, "top", "--config", file, "--user", "li"))
	contains(t, stderr, "RINGCLI_PASSWORD")
	_, stderr = runTo(t, exitUsage, command(t, []string{"RINGCACHE_TLS_CA=" + a.ca}, "proxy", "--upstream", addr))
	contains(t, stderr, "env -u RINGCACHE_TLS_CA")
}

func TestEachProgramGetsItsOwnFlags(t *testing.T) {
	t.Setenv("RINGCACHE_TLS_CA", "ca.pem")
	var out bytes.Buffer
	cmd, _, _ := newRoot().Find([]string{"import", "status"})
	cmd.SetOut(&out)
	err := cmd.ParseFlags([]string{"--user", "l i", "--password", "secret", "--addr", "a:1", "--proxy", "p:1", "--proxy-password", "secret"})
	if err != nil || cmd.PreRunE(cmd, nil) != nil {
		t.Fatal(err)
	}
	w := cmd.OutOrStdout()
	suggest(w, "", "ringcache protect --addr b:1 --tls", "")
	suggest(w, "", "ringcache hotkeys approve", "-k")
	suggest(w, "", "ringcache proxy --upstream b:1", "")
	suggest(w, "", "redis-cli --tls -p 1 info", "")
	fmt.Fprint(w, pasteable(w, "`ringcache import back`, `ringcache top --help`, `ringcache config show`"))
	const want = `ringcache protect --addr b:1 --tls --user 'l i' --tls-ca ca.pem
It takes the password from RINGCLI_PASSWORD.
ringcache hotkeys approve --addr a:1 --user 'l i' --tls --tls-ca ca.pem -- '-k'
It takes the password from RINGCLI_PASSWORD.
env -u RINGCACHE_TLS_CA ringcache proxy --upstream b:1 --upstream-username 'l i' --upstream-tls --upstream-tls-ca ca.pem
It takes the password from RINGCACHE_UPSTREAM_PASSWORD.
redis-cli --user 'l i' --cacert ca.pem --tls -p 1 info
It takes the password from REDISCLI_AUTH.
` + "`ringcache import back --user 'l i' --tls --tls-ca ca.pem --proxy p:1`, `ringcache top --help`, `ringcache config show`"
	if out.String() != want {
		t.Error(out.String())
	}
}

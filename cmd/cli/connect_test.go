package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
)

// Two nodes with a private authority and passwords; the operator types no flag for connecting.
func TestCommandsConnectByFileOrEnvironment(t *testing.T) {
	a, base := newAuthority(t), freePorts(t, 2)
	file := filepath.Join(t.TempDir(), "ring.yaml")
	cert, key := a.issue("node", false)
	text := fmt.Sprintf("addr: %s\nseeds: [%[1]s]\nmax-memory: 16mb\npassword: right\nusers: li on >own ~* +@all\n"+
		"tls-cert: %s\ntls-key: %s\ntls-ca: %s\ntls-auth-clients: no\n", devAddr(base), cert, key, a.ca)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	environ := []string{"RINGCACHE_ADDR=" + devAddr(base+1), "RINGCACHE_TLS_CA=" + a.ca, "RINGCACHE_USER=li", "RINGCACHE_PASSWORD=own"}
	for i := range 2 {
		node := start(t, command(t, environ[:3], "serve", "--config", file, "--addr", devAddr(base+i)))
		defer node.stop(t, syscall.SIGTERM)
	}
	for _, line := range []string{"cluster wait --healthy --nodes 2", "why a", "top --once", "hotkeys", "import status",
		"bench --keys 10 --conns 2 --rate 50 --warmup 0s --duration 100ms"} {
		args := strings.Fields(line)
		runTo(t, exitOK, command(t, nil, append(args, "--config", file)...))
		runTo(t, exitOK, command(t, environ, args...))
	}
	byFile := []string{"RINGCACHE_CONFIG=" + file}
	runTo(t, exitOK, command(t, byFile, "why", "a", "--tls", "--insecure"))
	_, stderr := runTo(t, exitFailed, command(t, byFile, "why", "a", "--tls=false"))
	contains(t, stderr, "requires TLS")
	runTo(t, exitFailed, command(t, byFile, "why", "a", "--password", "wrong"))

	// A file that only the node may read must not stop an operator who has given the rest.
	_, stderr = runTo(t, exitOK, command(t, append(environ, "RINGCACHE_CONFIG=absent.yaml"), "why", "a"))
	contains(t, stderr, "warning", "absent.yaml")
	runTo(t, exitUsage, command(t, environ, "why", "a", "--config", "absent.yaml"))
}

func TestEveryCommandThatConnectsTakesAFile(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		if cmd.Flag("password") != nil && (cmd.Flag("config") == nil || cmd.Flag("tls-ca") == nil) {
			t.Errorf("%s takes a password, but no file or no TLS", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(newRoot())
}

//go:build integration

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// setSave is CONFIG SET save, whose value may be empty or have spaces.
func (h redisHome) setSave(points string) string {
	cmd := h.command("redis-cli -s s config set save")
	cmd.Args = append(cmd.Args, points)

	out, _ := cmd.CombinedOutput() // an error is in the output
	return string(out)
}

// exitCode waits for the end of a process.
func (p *process) exitCode() int {
	<-p.rest
	_ = p.cmd.Wait() // the code tells

	return p.cmd.ProcessState.ExitCode()
}

func TestKeysAreSavedByDefaultButNotAgainstSave(t *testing.T) {
	h := newRedisHome(t, onSocket)
	p := start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("config get save"), "3600 1 300 100 60 10000")
	contains(t, h.setSave("60"), "pairs of seconds")

	for _, c := range []struct {
		changes    []string
		stop, kept string
	}{
		{nil, "shutdown", "1"},
		{[]string{""}, "shutdown", "0"},
		{[]string{""}, "shutdown save", "1"},
		{[]string{"", "60 1"}, "shutdown", "1"},
	} {
		contains(t, h.ask("set secret x"), "OK")
		for _, points := range c.changes {
			contains(t, h.setSave(points), "OK")
			contains(t, h.ask("config get save"), "save\n"+points+"\n")
		}
		h.ask(c.stop)
		p.exitCode()

		p = start(t, h.command("redis-server redis.conf"))
		if got := strings.TrimSpace(h.ask("exists secret")); got != c.kept {
			t.Errorf("%q: EXISTS says %s", c, got)
		}
	}

	h.setSave("")
	contains(t, h.ask("ring restart check"), "would be saved again")
}

func TestConfigRewriteForgotSave(t *testing.T) {
	h := newRedisHome(t, onSocket)
	writeFile(t, h.path("redis.conf"), h.read("redis.conf")+"\nsave 900 1\nsave 300 10\n")
	p := start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("config get save"), "900 1 300 10")

	for _, points := range []string{"60 1 5 100", ""} {
		contains(t, h.setSave(points), "OK")
		contains(t, h.ask("config rewrite"), "OK")
		p.stop(t, syscall.SIGTERM)

		p = start(t, h.command("redis-server redis.conf"))
		contains(t, h.ask("config get save"), "save\n"+points+"\n")
	}
	contains(t, h.setSave("60 1"), "not started with")
}

func TestOnlyANamedDirMayFailAStart(t *testing.T) {
	const id = "0123456789012345678901234567890123456789"

	for _, blocked := range []string{"node.id", "ringcache-" + id + ".arena"} {
		h := newRedisHome(t, onSocket+"logfile log")
		if err := os.MkdirAll(filepath.Join(h.path("ringcache-s"), blocked), 0o755); err != nil {
			t.Fatal(err)
		}
		if blocked != "node.id" {
			writeFile(t, h.path("ringcache-s/node.id"), id)
		}
		h.run(exitUsage, "redis-server redis.conf --dir .", blocked)

		start(t, h.command("redis-server redis.conf"))
		h.awaitLog("the keys will be lost at a stop", blocked)
		contains(t, h.ask("config get save"), "save\n\n")
	}
}

func TestAFailedSaveFailsTheStop(t *testing.T) {
	for _, flags := range []string{"", "--dir ."} {
		h := newRedisHome(t, onSocket+"logfile log")
		p := start(t, h.command("redis-server redis.conf "+flags))
		if err := os.RemoveAll(h.path("ringcache-s")); err != nil {
			t.Fatal(err)
		}

		h.ask("shutdown")
		if code := p.exitCode(); code == exitOK {
			t.Errorf("with %q, want a failed save to end with an error, got the exit code %d", flags, code)
		}
		contains(t, h.read("log"), "the entries are lost")
	}
}

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/certtest"
)

// redisHome is a directory with a redis.conf, in which the program has Redis's names.
type redisHome struct {
	t   *testing.T
	dir string
}

func newRedisHome(t *testing.T, conf string) redisHome {
	h := redisHome{t, command(t, nil).Dir}
	for _, name := range []string{"ringcache", "redis-server", "redis-cli"} {
		if err := os.Symlink(binary, h.path(name)); err != nil {
			t.Fatal(err)
		}
	}

	writeFile(t, h.path("redis.conf"), "bind 127.0.0.1\nmaxmemory 16mb\ninclude more.conf")
	writeFile(t, h.path("more.conf"), conf)
	return h
}

func (h redisHome) path(name string) string { return filepath.Join(h.dir, name) }

func (h redisHome) read(name string) string {
	text, _ := os.ReadFile(h.path(name)) // the caller expects some text
	return string(text)
}

// awaitLog waits for texts in the log of a running node, which goes on before a slow disk has taken a line.
func (h redisHome) awaitLog(texts ...string) {
	h.t.Helper()
	for _, text := range texts {
		until(h.t, "the log has "+text, func() bool { return strings.Contains(h.read("log"), text) })
	}
}

func (h redisHome) command(line string) *exec.Cmd {
	cmd := command(h.t, []string{"NOTIFY_SOCKET="})
	cmd.Dir = h.dir
	cmd.Args = strings.Fields("./" + line)
	return cmd
}

func (h redisHome) run(code int, line string, want ...string) {
	h.t.Helper()
	stdout, stderr := runTo(h.t, code, h.command(line))
	contains(h.t, stdout+stderr, want...)
}

func TestRedisServerRestartsInPlaceWithAllItsSockets(t *testing.T) {
	port := strconv.Itoa(freePorts(t, 1))
	conf := "bind 127.0.0.1 127.0.0.2 -::1\nport " + port + "\nunixsocket s\nunixsocketperm 660\ndir .\nlogfile log\npidfile pid\nrequirepass p,@w\n"
	h := newRedisHome(t, conf)
	p := start(t, h.command("redis-server redis.conf --timeout 300 --save 60 1"))
	h.run(exitOK, "redis-cli -s s -a p,@w -n 3 mset a kept b 2", "OK")
	if info, err := os.Stat(h.path("s")); err != nil || info.Mode().Perm() != 0o660 {
		t.Fatalf("%v, %v", info, err)
	}

	for _, change := range []string{"bind 127.0.0.1", "unixsocket other", "appendonly yes", "logfile missing/log"} {
		writeFile(t, h.path("more.conf"), conf+change)
		h.run(exitFailed, "ringcache cluster restart --config redis.conf", strings.Fields(change)[0])
	}

	writeFile(t, h.path("more.conf"), conf+`user li on ">a; b" ~* +@all`)
	if os.Remove(h.path("log")) != nil || p.cmd.Process.Signal(syscall.SIGHUP) != nil {
		t.Fatal("the log was not rotated")
	}
	h.run(exitOK, "ringcache cluster restart --config redis.conf")
	h.run(exitOK, "ringcache cluster restart --addr redis://:p,%40w@127.0.0.1:"+port)
	h.awaitLog("restarted in place")
	h.run(exitOK, "redis-cli -s s -a p,@w -n 3 get a", "kept")
	h.run(exitOK, "ringcache delete --prefix b --addr redis://li:a%3B%20b@127.0.0.2:"+port+"/3", "deleted 1 ")
	h.run(exitOK, "ringcache health --pid "+h.read("pid"), port+" answers")

	p.stop(t, syscall.SIGTERM)
	for _, name := range []string{"s", "pid"} {
		if _, err := os.Stat(h.path(name)); err == nil {
			t.Errorf("%s is left", name)
		}
	}
}

func TestUnixSocketWithoutTCP(t *testing.T) {
	h := newRedisHome(t, "port 0\nunixsocket s\ndir .")
	crashed := start(t, h.command("ringcache serve redis.conf"))
	h.run(exitStart, "ringcache serve redis.conf", "unixsocket", "in use")
	h.run(exitStart, "ringcache serve redis.conf --unixsocket more.conf", "unixsocket", "in use")
	_ = crashed.cmd.Process.Kill()
	_ = crashed.cmd.Wait()

	p := start(t, h.command("ringcache serve redis.conf"))
	if open := (&installed{process: p, t: t}).listeners(); len(open) > 0 {
		t.Errorf("it listens on %v", open)
	}
	h.run(exitOK, "redis-cli -s s mset a kept b 2", "OK")
	h.run(exitOK, "ringcache cluster restart --config redis.conf")
	h.run(exitOK, "redis-cli -s s getdel a", "kept")
	h.run(exitOK, "ringcache why a --addr unix://s", "deleted")
	h.run(exitOK, "ringcache cluster nodes --addr unix://s", " unix://")
	h.run(exitOK, "ringcache top --once --addr unix://s", "\n unix://s ")

	health := fmt.Sprint("ringcache health --pid ", p.cmd.Process.Pid)
	h.run(exitOK, health)
	if err := os.Remove(h.path("s")); err != nil {
		t.Fatal(err)
	}
	h.run(exitFailed, health, "no such file")
}

func TestDaemonWithTLSPort(t *testing.T) {
	files := certtest.NewAuthority(t).Files("node")
	port := strconv.Itoa(freePorts(t, 1))
	h := newRedisHome(t, fmt.Sprintf("daemonize yes\npidfile pid\nport 0\ntls-port %s\ntls-cert-file %q\ntls-key-file %q\ntls-ca-cert-file %q",
		port, files.Cert, files.Key, files.CA))
	h.run(exitOK, "redis-server redis.conf", "serving")
	pid, err := strconv.Atoi(strings.TrimSpace(h.read("pid")))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })

	// The node logs this to a pipe that nobody reads any more.
	if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	h.run(exitStart, "redis-server redis.conf", "cannot listen")
	h.run(exitOK, "ringcache health --pid "+h.read("pid"))
	h.run(exitOK, "ringcache cluster status --config redis.conf --insecure")
	h.run(exitFailed, "redis-cli -p "+port+" ping", "requires TLS")
}

func TestUnixSocketWithASpaceInItsPath(t *testing.T) {
	h := newRedisHome(t, "port 0\nunixsocket \"a b\"")
	start(t, h.command("ringcache serve redis.conf"))

	h.run(exitOK, "ringcache cluster nodes --config redis.conf", "a?b")
}

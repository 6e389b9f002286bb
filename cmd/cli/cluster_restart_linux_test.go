package cli

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// installed is a node with a binary and a configuration file of its own, which a test can replace.
type installed struct {
	*process
	t        *testing.T
	addr     string
	dir      string
	settings []string
}

func newInstalled(t *testing.T, port int, settings ...string) *installed {
	n := &installed{t: t, addr: devAddr(port), dir: t.TempDir()}
	n.settings = append([]string{"addr: " + n.addr, "max-memory: 32mb", "data-dir: " + n.dir}, settings...)
	n.process = &process{cmd: command(t, nil, "serve", "--config", filepath.Join(n.dir, "ring.yaml"))}
	n.cmd.Path = filepath.Join(n.dir, "ringcache")
	n.cmd.Args[0] = n.cmd.Path

	n.configure()
	n.link(binary)
	return n
}

func (n *installed) start() *installed {
	p := start(n.t, n.cmd)
	n.process = p
	n.t.Cleanup(func() {
		if n.t.Failed() {
			n.t.Logf("log of %s:\n%s", n.addr, p.stderr.String())
		}
	})
	return n
}

func (n *installed) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// configure writes the first settings, with some added or replaced.
func (n *installed) configure(changes ...string) {
	lines := slices.Clone(n.settings)
	for _, change := range changes {
		key, _, _ := strings.Cut(change, " ")
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, key) })
		lines = append(lines, change)
	}

	n.must(os.WriteFile(filepath.Join(n.dir, "ring.yaml"), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// link installs another binary.
func (n *installed) link(target string) {
	n.must(os.RemoveAll(n.cmd.Path))
	n.must(os.Symlink(target, n.cmd.Path))
}

// script installs a shell script as the binary.
func (n *installed) script(text string) {
	path := filepath.Join(n.t.TempDir(), "next")
	n.must(os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700))
	n.link(path)
}

// passesCheckThen installs a binary that passes the check, and runs a line when it is executed.
func (n *installed) passesCheckThen(line string) {
	n.script(fmt.Sprintf(`case "$*" in *--check-restart) ;; *) %s ;; esac; exec %s "$@"`, line, binary))
}

// restart runs `cluster restart` and returns all that it has printed.
func (n *installed) restart(code int, args ...string) string {
	n.t.Helper()
	stdout, stderr := runTo(n.t, code, command(n.t, nil, append([]string{"cluster", "restart", "--addr", n.addr}, args...)...))
	return stdout + stderr
}

func (n *installed) restarts() int { return strings.Count(n.stderr.String(), "restarted in place") }

// listeners returns the inodes of the sockets that the node listens on.
func (n *installed) listeners() (inodes []string) {
	proc := fmt.Sprint("/proc/", n.cmd.Process.Pid)
	listens := map[string]bool{}
	for table, state := range map[string]string{"tcp": "0A", "udp": "07"} {
		text, err := os.ReadFile(proc + "/net/" + table)
		n.must(err)
		for line := range strings.Lines(string(text)) {
			if fields := strings.Fields(line); fields[3] == state {
				listens["socket:["+fields[9]+"]"] = true
			}
		}
	}

	files, _ := filepath.Glob(proc + "/fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); listens[target] {
			inodes = append(inodes, target)
		}
	}
	slices.Sort(inodes)
	return inodes
}

func TestRestartInPlaceKeepsEveryPort(t *testing.T) {
	base := freePorts(t, 4)
	proxy := devAddr(base + 1)
	memcached := devAddr(base + 2)
	admin := devAddr(base + 3)
	n := newInstalled(t, base, "proxy-addr: "+proxy, "memcached-addr: "+memcached, "admin: "+admin)

	systemd, err := net.ListenPacket("unixgram", fmt.Sprint("@ringcache-test-", os.Getpid()))
	n.must(err)
	defer systemd.Close()
	awaitReady := func() {
		message := make([]byte, 64)
		n.must(systemd.SetReadDeadline(time.Now().Add(callLimit)))
		_, _, err := systemd.ReadFrom(message)
		n.must(err)
		contains(t, string(message), "READY=1")
	}
	n.cmd.Env = append(n.cmd.Env, "NOTIFY_SOCKET="+systemd.LocalAddr().String())
	n.start()
	awaitReady()
	call(t, proxy, "SET k kept")
	before := n.listeners()

	// The second round passes on what was inherited, and changes the transport.
	for _, transport := range []string{"auto", "std"} {
		n.configure("io: " + transport)
		n.passesCheckThen("kill -HUP $$; echo next binary for " + transport + " >&2")
		contains(t, n.restart(exitOK), "[1/1] "+n.addr+" is back", "with 1 keys")
		awaitReady()

		contains(t, n.stderr.String(), "next binary for "+transport)
		if after := n.listeners(); len(before) != 6 || !slices.Equal(before, after) {
			t.Errorf("the sockets were %v and are %v", before, after)
		}
		contains(t, bulk(t, proxy, "GET k"), "kept")
		contains(t, call(t, memcached, "get k"), "VALUE k")
		ready, err := http.Get("http://" + admin + "/readyz")
		n.must(err)
		n.must(ready.Body.Close())
		contains(t, ready.Status, "200")
	}

	n.configure("upstream-username: nobody", "upstream-password: wrong")
	contains(t, n.restart(exitFailed), "nothing was restarted", "upstream-password")

	n.must(n.cmd.Process.Signal(syscall.SIGHUP))
	until(t, "the log names the signal", func() bool { return strings.Contains(n.stderr.String(), "SIGHUP") })
	n.stop(t, syscall.SIGTERM)
}

func TestRestartInPlaceIsRefusedBeforehand(t *testing.T) {
	base := freePorts(t, 3)
	secret := "cluster-secret: the secret of all members"
	first := newInstalled(t, base, secret).start()
	last := newInstalled(t, base+1, secret, "seeds: "+first.addr).start()
	clusterCmd(t, first.addr, "wait", "--healthy", "--nodes", "2")
	missing := filepath.Join(last.dir, "missing")

	for want, spoil := range map[string]func(){
		"the binary is missing": func() { last.link(missing) },
		"permission denied":     func() { last.link(filepath.Join(last.dir, "ring.yaml")) },
		"exit status 7":         func() { last.script("exit 7") },
		"does not answer as":    func() { last.script("echo hello") },
		"is an earlier release": func() { last.script(`echo '{"format": 1, "version": "v0.3.0"}'`) },
		"unknown key":           func() { last.configure("max-memroy: 1gb") },
		"missing.acl":           func() { last.configure("aclfile: " + missing + ".acl") },
		"missing.pem": func() {
			last.configure("tls-cert: "+missing+".pem", "tls-key: "+missing+".pem", "tls-ca: "+missing+".pem")
		},
		"addr has changed":            func() { last.configure("addr: " + devAddr(base+2)) },
		"data-dir has changed":        func() { last.configure("data-dir: " + missing) },
		"cluster-name has changed":    func() { last.configure("cluster-name: other") },
		"would not accept the secret": func() { last.configure("cluster-secret: quite another secret") },
		"members would not accept": func() {
			last.configure("cluster-secret: quite another secret", "accepted-secrets: the secret of all members")
		},
		"may have to be converted": func() { last.configure("max-memory: 64mb") },
		"cannot be saved":          func() { limitFiles(t, last.process, 100<<10) },
	} {
		spoil()
		contains(t, first.restart(exitFailed), "nothing was restarted", last.addr+": ", want)
		contains(t, call(t, last.addr, "RING RESTART NOW"), "-ERR", want)

		last.configure()
		last.link(binary)
		limitFiles(t, last.process, unix.RLIM_INFINITY)
	}

	contains(t, call(t, last.addr, "RING RESTART /bin/true"), "syntax error")
	contains(t, first.restart(exitOK, "--check"), last.cmd.Path)
	newInstalled(t, base+2, secret, "seeds: "+first.addr, `warm-dir: "off"`).start()
	contains(t, first.restart(exitFailed), "set data-dir or warm-dir")
	if count := first.restarts() + last.restarts(); count != 0 {
		t.Errorf("%d nodes have restarted", count)
	}
}

func TestEmbeddedNodeRefusesRestartInPlace(t *testing.T) {
	base := freePorts(t, 3)
	start(t, command(t, nil, "dev", "--port", fmt.Sprint(base), "--max-memory", "16mb"))

	_, stderr := runTo(t, exitFailed, command(t, nil, "cluster", "restart", "--addr", devAddr(base)))
	contains(t, stderr, "restart that program instead")
}

func TestRestartInPlaceForgetsNoSettingUnasked(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users.acl")
	n := newInstalled(t, freePorts(t, 1), "single: true", "aclfile: "+users)
	n.must(os.WriteFile(users, nil, 0o600))
	n.start()

	contains(t, call(t, n.addr, "CONFIG SET maxclients 77 notify-keyspace-events Ex warm-bytes 3mb"), "OK")
	contains(t, call(t, n.addr, "ACL SETUSER app on >word ~* +@all -@admin"), "OK")
	contains(t, n.restart(exitFailed), `max-clients was set to "77"`, "ACL SAVE", "--force")

	contains(t, call(t, n.addr, "CONFIG REWRITE"), "OK")
	contains(t, call(t, n.addr, "ACL SAVE"), "OK")
	n.restart(exitOK)
	contains(t, bulk(t, n.addr, "ACL DRYRUN app RING RESTART NOW"), "no permissions")

	contains(t, call(t, n.addr, "CONFIG SET maxclients 88"), "OK")
	contains(t, n.restart(exitOK, "--force"), "warning", `would become "77"`)
	contains(t, bulk(t, n.addr, "INFO clients"), "maxclients:77")
}

func TestRestartInPlaceStopsAtTheFirstThatDoesNotReturn(t *testing.T) {
	for line, want := range map[string]string{
		"exit 1":               "its process has ended",
		"exec sleep 600":       "did not return within",
		`rm "${0%/*}"/*.arena`: "its warm file was not usable",
	} {
		t.Run(want, func(t *testing.T) {
			base := freePorts(t, 2)
			first := newInstalled(t, base).start()
			second := newInstalled(t, base+1, "seeds: "+first.addr).start()
			clusterCmd(t, first.addr, "wait", "--healthy", "--nodes", "2")

			timeout := "1m"
			if strings.Contains(line, "sleep") {
				timeout = "1s"
			}
			first.passesCheckThen(line)
			contains(t, second.restart(exitFailed, "--timeout", timeout), want, "not restarted: "+second.addr)
			if second.restarts() != 0 {
				t.Error("the second node has restarted")
			}
		})
	}
}

func TestBinaryThatChangesAfterItsCheckIsNotExecuted(t *testing.T) {
	n := newInstalled(t, freePorts(t, 1)).start()
	call(t, n.addr, "SET k kept")

	n.script(`echo >> "$0"; exec ` + binary + ` "$@"`)
	contains(t, n.restart(exitFailed), "runs its previous binary", "changed after the check")
	contains(t, bulk(t, n.addr, "GET k"), "kept")

	n.link(binary)
	contains(t, n.restart(exitOK), n.cmd.Path, "with 1 keys")
}

func TestRestartInPlaceNeedsNoSeed(t *testing.T) {
	base := freePorts(t, 3)
	seed := newInstalled(t, base).start()
	second := newInstalled(t, base+1, "seeds: "+seed.addr).start()
	third := newInstalled(t, base+2, "seeds: "+seed.addr).start()
	clusterCmd(t, seed.addr, "wait", "--healthy", "--nodes", "3")

	clusterCmd(t, third.addr, "drain", seed.addr)
	contains(t, third.restart(exitOK, second.addr), "1 of 2 members")

	clusterCmd(t, third.addr, "drain", second.addr)
	contains(t, third.restart(exitOK), "1 of 1 members")
}

func TestRestartInPlaceKeepsValuesAboveALoweredLimit(t *testing.T) {
	n := newInstalled(t, freePorts(t, 1)).start()
	clusterCmd(t, n.addr, "wait", "--healthy")
	contains(t, call(t, n.addr, "SET small v"), "OK")
	contains(t, call(t, n.addr, "SET large "+strings.Repeat("v", 8<<10)), "OK")

	if text := n.restart(exitOK); strings.Contains(text, "warning") {
		t.Errorf("nothing was lost, but: %s", text)
	}

	n.configure("max-value: 4kb")
	n.restart(exitOK)
	if got := call(t, n.addr, "STRLEN large"); got != ":8192" {
		t.Errorf("the large value has the length %s, want 8192", got)
	}
}

func TestRestartInPlaceWithoutThePasswordIsRefused(t *testing.T) {
	base := freePorts(t, 2)
	const secret = "cluster-secret: the secret of all members"

	first := newInstalled(t, base, secret, "password: sesame").start()
	last := newInstalled(t, base+1, secret, "seeds: "+first.addr)
	last.configure("password: sesame")
	last.start()
	clusterCmd(t, first.addr, "wait", "--healthy", "--nodes", "2", "--password", "sesame")

	last.configure()
	_, stderr := runTo(t, exitFailed, command(t, nil, "cluster", "restart", last.addr, "--addr", first.addr, "--password", "sesame"))
	contains(t, stderr, "it would have no password")
}

func TestRestartInPlaceSaysHowManyKeysItLost(t *testing.T) {
	n := newInstalled(t, freePorts(t, 1)).start()
	clusterCmd(t, n.addr, "wait", "--healthy")
	for i := range 400 {
		contains(t, call(t, n.addr, "SET k"+strconv.Itoa(i)+" "+strings.Repeat("v", 50<<10)), "OK")
	}

	n.configure("max-memory: 8mb")
	contains(t, n.restart(exitOK, "--force"), "lost about", "of its 400 keys")
}

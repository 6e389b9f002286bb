package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// This file stands in for a container engine.

// unpacked is the tag -redis in a directory.
type unpacked struct {
	root   string
	config struct {
		WorkingDir           string
		Env, Entrypoint, Cmd []string
	}
}

// unpackRedisImage packs the image with a few bytes for each program, and then puts in those of an ordinary
// build, with their libraries. Compiling and compressing a release would take minutes.
func unpackRedisImage(t *testing.T) *unpacked {
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	for _, name := range []string{"unshare", "nsenter", "setpriv", "ip", "tar"} {
		redistest.Program(t, name)
	}
	if out, err := exec.Command("unshare", "--net", "--pid", "--fork", "--mount-proc", "true").CombinedOutput(); err != nil {
		t.Skipf("a container cannot be made here: %v %s", err, out)
	}

	server := binarytest.Path(t)
	r := sample(t)
	img := r.redisImage(r.binaries[0])

	u := &unpacked{root: t.TempDir()}
	check(json.Unmarshal(img.config, &struct{ Config any }{&u.config}))
	check(os.Chmod(u.root, 0o755))

	untar := exec.Command("tar", "-xz", "-C", u.root)
	untar.Stdin = bytes.NewReader(img.layer)
	output(t, untar)

	shell := filepath.Join(t.TempDir(), "sh")
	output(t, exec.Command("go", "build", "-C", "deploy", "-o", shell, "./shell"))

	for path, built := range map[string]string{"/ringcache": server, "/bin/sh": shell} {
		must(os.Stat(u.root + path))
		u.write(path, read(built), 0o755)

		libraries, _ := exec.Command("ldd", built).Output() // it fails for a static program
		for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
			u.write(library, read(library), 0o755)
		}
	}

	u.write("/dev/null", nil, 0o666)
	check(os.Mkdir(u.root+"/proc", 0o555))
	return u
}

func output(t *testing.T, cmd *exec.Cmd) {
	t.Helper()

	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// write keeps the mode of a file that exists.
func (u *unpacked) write(path string, data []byte, mode os.FileMode) {
	check(os.MkdirAll(filepath.Dir(u.root+path), 0o755))
	check(os.WriteFile(u.root+path, data, mode))
}

// container is a running one.
type container struct {
	t     *testing.T
	first *exec.Cmd
	log   string   // a file
	enter []string // runs the words after it in the image, as root without the right to trace, as Docker does
}

// run is `docker run`. It returns when the server is ready.
func (u *unpacked) run(t *testing.T, environ []string, command ...string) *container {
	t.Helper()

	c := &container{t: t, log: filepath.Join(t.TempDir(), "log")}
	c.enter = slices.Concat(
		[]string{"setpriv", "--bounding-set=-sys_ptrace", "--inh-caps=-sys_ptrace", "env", "-i"}, u.config.Env, environ,
		[]string{redistest.Program(t, "unshare"), "--root", u.root, "--wd", u.config.WorkingDir})
	if len(command) == 0 {
		command = u.config.Cmd
	}

	log := must(os.Create(c.log))
	defer log.Close()

	const prepare = `ip link set lo up; mount -t proc proc "$0/proc"; mount --bind /dev/null "$0/dev/null"; exec "$@"`
	c.first = exec.CommandContext(t.Context(), "sh", slices.Concat([]string{"-ec", prepare, u.root}, c.enter, u.config.Entrypoint, command)...)
	c.first.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	c.first.Stdout = log
	c.first.Stderr = log
	check(c.first.Start())
	t.Cleanup(func() { _ = c.first.Wait() }) // the test's context has killed it, unless it has ended

	err := proc.Poll(t.Context(), time.Minute, func(context.Context) error {
		if !bytes.Contains(read(c.log), []byte("Ready to accept connections")) {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	if err != nil {
		t.Fatalf("%q does not start:\n%s", command, read(c.log))
	}

	return c
}

// exec is `docker exec`, or a health check. It expects an exit code, and a text in the output.
func (c *container) exec(code int, want string, command ...string) {
	c.t.Helper()

	namespaces := []string{"--target", strconv.Itoa(c.first.Process.Pid), "--net", "--pid", "--mount"}
	cmd := exec.CommandContext(c.t.Context(), "nsenter", slices.Concat(namespaces, c.enter, command)...)
	out, _ := cmd.CombinedOutput() // the exit code is compared

	if got := cmd.ProcessState.ExitCode(); (got != code) || !strings.Contains(string(out), want) {
		c.t.Errorf("%q: %d, %q; want %d, %q", command, got, out, code, want)
	}
}

// shell is a check that is written as a string, or as CMD-SHELL.
func (c *container) shell(code int, want, script string) {
	c.t.Helper()
	c.exec(code, want, "/bin/sh", "-c", script)
}

// stop is `docker stop`.
func (c *container) stop() {
	c.t.Helper()

	check(c.first.Process.Signal(syscall.SIGTERM))
	c.wait()
}

func (c *container) wait() {
	c.t.Helper()

	if err := c.first.Wait(); err != nil {
		c.t.Errorf("the container has ended with %v:\n%s", err, read(c.log))
	}
}

// environment is that of the first process.
func (c *container) environment() string {
	return string(read("/proc/" + strconv.Itoa(c.first.Process.Pid) + "/environ"))
}

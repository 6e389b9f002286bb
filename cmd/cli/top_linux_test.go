package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/ops/top"
)

// openPTY returns the user's and the program's end of a new terminal.
func openPTY(t *testing.T) (user, program *os.File) {
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { user.Close() })
	n, err := unix.IoctlGetUint32(int(user.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		program, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	return user, program
}

func TestTopOutlivesItsNodeAndRestoresTheTerminal(t *testing.T) {
	base := freePorts(t, 2)
	a, b := devAddr(base), devAddr(base+1)
	first := start(t, command(t, nil, "serve", "--addr", a, "--max-memory", "16mb"))
	start(t, command(t, nil, "serve", "--addr", b, "--seeds", a, "--max-memory", "16mb"))
	clusterCmd(t, a, "wait", "--healthy", "--nodes", "2")

	user, program := openPTY(t)
	var screen written
	go io.Copy(&screen, user)
	shows := func(pattern string) {
		t.Helper()
		until(t, "the screen shows "+pattern, func() bool { return regexp.MustCompile(pattern).MatchString(screen.String()) })
	}
	cmd := command(t, []string{"TERM=xterm", "NO_COLOR=1"}, "top", "--addr", a, "--lang", "en")
	cmd.Stdin, cmd.Stdout = program, program
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	shows("K " + b + " ")
	user.WriteString("s")
	shows("sort: addr")
	unix.IoctlSetWinsize(int(user.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: 160})
	shows("RTT +SLOTS")
	call(t, b, "RING NOTE deployed")
	shows("deployed")
	first.cmd.Process.Kill()
	shows(`\[1;1H\x1b\[K(CRITICAL|WARNING): [^\x1b]*` + a)

	cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	shows(`\[\?1049l$`)
	if mode, err := unix.IoctlGetTermios(int(program.Fd()), unix.TCGETS); err != nil || mode.Lflag&unix.ECHO == 0 {
		t.Errorf("the terminal was left without echo: %v", err)
	}
	if strings.Contains(screen.String(), "\x1b[m") {
		t.Error("colours in spite of NO_COLOR")
	}
}

func TestTopForScripts(t *testing.T) {
	addr := devAddr(freePorts(t, 1))
	run := func(code int, args ...string) string {
		stdout, stderr := runTo(t, code, command(t, nil, append([]string{"top", "--addr", addr}, args...)...))
		return stdout + stderr
	}
	contains(t, run(exitFailed), addr)
	contains(t, run(exitUsage, "--sort", "size"), "memory")
	contains(t, run(exitUsage, "--interval", "0"), "1s or more")
	start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "16mb", "--users", "guest on >pw +@connection +ring|history"))
	contains(t, run(exitOK, "--user", "guest", "--password", "pw"), "Hot keys are not shown: NOPERM", "NODE", addr)
	var s top.Snapshot
	if err := json.Unmarshal([]byte(run(exitOK, "-o", "json")), &s); err != nil || len(s.Members) != 1 || s.Sentence.Title.ZH == "" || s.HotError != "" {
		t.Errorf("%v: %+v", err, s)
	}
	lines := start(t, command(t, nil, "top", "--addr", addr, "--lines"))
	contains(t, lines.first, " nodes=1 ", ` sentence="`)
	lines.stop(t, syscall.SIGINT)
}

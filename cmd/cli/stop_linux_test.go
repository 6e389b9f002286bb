package cli

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// limitFiles lets the files of a process grow to so many bytes, as if its disk were full then.
func limitFiles(t *testing.T, p *process, bytes uint64) {
	t.Helper()
	err := unix.Prlimit(p.cmd.Process.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: bytes, Max: unix.RLIM_INFINITY}, nil)
	if err != nil {
		t.Fatal(err)
	}
}

func exitCodeOf(p *process) int {
	<-p.rest
	_ = p.cmd.Wait() // the code tells
	return p.cmd.ProcessState.ExitCode()
}

func TestStopOnAFullDiskPromisedTheContentBack(t *testing.T) {
	base, dirs := freePorts(t, 2), []string{t.TempDir(), t.TempDir()}
	addrs := []string{devAddr(base), devAddr(base + 1)}
	var nodes []*process
	for i, addr := range addrs {
		nodes = append(nodes, start(t, command(t, nil, "serve", "--addr", addr, "--seeds", strings.Join(addrs, ","), "--max-memory", "16mb", "--data-dir", dirs[i])))
	}
	clusterCmd(t, addrs[0], "wait", "--healthy", "--nodes", "2")

	limitFiles(t, nodes[1], 100<<10)
	out, err := command(t, nil, "cluster", "stop", "--keep", "--addr", addrs[0]).CombinedOutput()
	if err == nil {
		t.Errorf("the command succeeded: %s", out)
	}
	contains(t, string(out), "nothing was stopped: "+addrs[1]+" cannot save its entries")
	contains(t, call(t, addrs[1], "SHUTDOWN SAVE"), "-ERR the node goes on")
	if got := call(t, addrs[0], "SET k v") + call(t, addrs[1], "SET k v"); !strings.Contains(got, "+OK") {
		t.Errorf("writes are not accepted again: %s", got)
	}
	files, _ := filepath.Glob(filepath.Join(dirs[0], "*.arena"))
	if st, err := os.Stat(files[0]); err != nil || st.Size() > 64<<10 {
		t.Errorf("the other member keeps its room: %v, %v", st, err)
	}

	limitFiles(t, nodes[1], unix.RLIM_INFINITY)
	contains(t, clusterCmd(t, addrs[0], "stop", "--keep"), "2 members have stopped")
	if codes := [2]int{exitCodeOf(nodes[0]), exitCodeOf(nodes[1])}; codes != [2]int{} {
		t.Errorf("the members exit with %v", codes)
	}
}

func TestFailedSaveWasNotReported(t *testing.T) {
	for name, stop := range map[string]func(*process, string){
		"SHUTDOWN": func(_ *process, addr string) {
			contains(t, call(t, addr, "SHUTDOWN SAVE"), "was removed")
			contains(t, call(t, addr, "SHUTDOWN SAVE FORCE"), "-ERR the node has stopped without saving")
		},
		"SIGTERM": func(p *process, _ string) { _ = p.cmd.Process.Signal(syscall.SIGTERM) },
	} {
		addr, dir := devAddr(freePorts(t, 1)), t.TempDir()
		p := start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "16mb", "--warm-dir", dir))
		call(t, addr, "SET k v")
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		stop(p, addr)
		if code := exitCodeOf(p); code != 1 {
			t.Errorf("%s: the exit code is %d", name, code)
		}
		contains(t, p.stderr.String(), "was removed")
	}
}

func TestStopThatHandedEverythingOverReportedALoss(t *testing.T) {
	for _, replicas := range []string{"--replicas=0", "--replicas=1"} {
		base := freePorts(t, 2)
		addrs := []string{devAddr(base), devAddr(base + 1)}
		var nodes []*process
		for _, addr := range addrs {
			nodes = append(nodes, start(t, command(t, nil, "serve", "--addr", addr, "--seeds", strings.Join(addrs, ","),
				"--max-memory", "32mb", "--data-dir", t.TempDir(), replicas)))
		}
		clusterCmd(t, addrs[0], "wait", "--healthy", "--nodes", "2")

		const keys = 200
		for i := range keys {
			set := "SET k" + strconv.Itoa(i) + " " + strings.Repeat("v", 4000)
			contains(t, call(t, addrs[0], set)+call(t, addrs[1], set), "+OK")
		}

		limitFiles(t, nodes[1], 100<<10)
		_ = nodes[1].cmd.Process.Signal(syscall.SIGTERM)
		if code := exitCodeOf(nodes[1]); code != exitOK {
			t.Errorf("%s: the exit code is %d", replicas, code)
		}
		contains(t, nodes[1].stderr.String(), "WARN", "cannot save the entries; other nodes have them all")
		if got := call(t, addrs[0], "DBSIZE"); got != ":"+strconv.Itoa(keys) {
			t.Errorf("%s: the other node has %s keys", replicas, got)
		}

		// The last node has nobody to hand them to.
		limitFiles(t, nodes[0], 100<<10)
		_ = nodes[0].cmd.Process.Signal(syscall.SIGTERM)
		if code := exitCodeOf(nodes[0]); code != exitFailed {
			t.Errorf("%s: the last node exits with %d", replicas, code)
		}
	}
}

//go:build integration

package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// memoryGroup makes a cgroup with a memory limit and without swap below the test's own, and returns its directory.
func memoryGroup(t *testing.T, limit int) string {
	var faults []error
	for _, own := range selfcheck.Cgroups(os.DirFS("/"), "memory") {
		procs, _ := os.ReadFile(filepath.Join("/", own, "cgroup.procs")) // an ancestor does not list this process
		if !strings.Contains("\n"+string(procs), fmt.Sprintf("\n%d\n", os.Getpid())) {
			continue
		}

		dir, err := os.MkdirTemp("/"+own, "ringcache-test-")
		if err != nil {
			faults = append(faults, err)
			continue
		}
		t.Cleanup(func() {
			if err := os.Remove(dir); err != nil {
				t.Error(err)
			}
		})

		set := func(file string, value int) error {
			return os.WriteFile(filepath.Join(dir, file), []byte(strconv.Itoa(value)), 0)
		}
		v1 := errors.Join(set("memory.limit_in_bytes", limit), set("memory.swappiness", 0))
		if v1 == nil {
			return dir
		}
		v2 := errors.Join(set("memory.max", limit), set("memory.swap.max", 0))
		if v2 == nil {
			return dir
		}
		faults = append(faults, v1, v2)
	}

	t.Skipf("a memory cgroup cannot be made here: %v", errors.Join(faults...))
	return ""
}

// inGroup makes a command enter a cgroup before it takes any memory.
func inGroup(cmd *exec.Cmd, group string) *exec.Cmd {
	cmd.Args = append([]string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, group}, cmd.Args...)
	cmd.Path = "/bin/sh"

	return cmd
}

// onDisk returns a directory whose files do not count as the memory of their writer for good, as they do in a tmpfs.
func onDisk(t *testing.T) string {
	const tmpfs = 0x01021994

	dir := t.TempDir()
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		t.Fatal(err)
	}
	if fs.Type == tmpfs {
		t.Skip("a memory cgroup cannot be made here that has room for the file: TMPDIR is a tmpfs")
	}

	return dir
}

func TestFullNodeWasKilledAtItsStopOrStart(t *testing.T) {
	const limit = 64 << 20

	group := memoryGroup(t, limit)
	addr := devAddr(freePorts(t, 1))
	dir := onDisk(t)

	// That leaves 22 MiB. Serving takes about 12, and a stop or a start took 24 to 26.
	serve := func() *process {
		return start(t, inGroup(command(t, nil, "serve", "--single", "--addr", addr, "--max-memory", "42mb", "--data-dir", dir), group))
	}

	p := serve()
	value := strings.Repeat("v", 1000)
	for first := 0; first < limit/len(value); first += 200 {
		var batch []byte
		for i := range 200 {
			batch = resp.AppendCommandStrings(batch, "SET", fmt.Sprint("page:", first+i), value)
		}
		contains(t, lastReply(t, addr, batch, 200), "+OK")
	}

	// The second file also describes where the entries have come from.
	for range 2 {
		p.stop(t, syscall.SIGTERM)
		log := p.stderr.String()
		contains(t, log, "too close to the 64mb", "lower it to 16mb, or give the process 90mb")
		_, saved, _ := strings.Cut(log, "kept the entries")
		_, saved, _ = strings.Cut(saved, "entries=")
		saved, _, _ = strings.Cut(saved, " ")

		p = serve()
		if keys, _ := strconv.Atoi(saved); keys < 35_000 || call(t, addr, "DBSIZE") != ":"+saved {
			t.Fatalf("%s keys were saved, and DBSIZE is %s", saved, call(t, addr, "DBSIZE"))
		}
	}
}

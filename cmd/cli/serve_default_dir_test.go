package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// serveIn starts a small node in a working directory.
func serveIn(t *testing.T, dir string, flags ...string) *process {
	t.Helper()

	cmd := command(t, nil, slices.Concat([]string{"serve", "--max-memory", "16mb"}, flags)...)
	cmd.Dir = dir

	return start(t, cmd)
}

func TestServeKeepsItsKeysWithoutASetting(t *testing.T) {
	dir := t.TempDir()
	port := freePorts(t, 1)
	addr := devAddr(port)

	first := serveIn(t, dir, "--addr", addr)
	call(t, addr, "SET session in")
	first.stop(t, syscall.SIGTERM)

	if log := first.stderr.String(); strings.Contains(log, "WARN") {
		t.Errorf("want a start and a stop without warnings, got %s", log)
	}
	if isAbsent(filepath.Join(dir, fmt.Sprint("ringcache-", port), nodeIDFile)) {
		t.Error("want a folder that is named after the port")
	}

	serveIn(t, dir, "--addr", addr)
	if got := call(t, addr, "EXISTS session"); !strings.HasPrefix(got, ":1") {
		t.Errorf("want the key back after a restart, got %q", got)
	}
}

func TestServeWritesNoFileIfToldSoOrWithoutAFixedPort(t *testing.T) {
	addr := devAddr(freePorts(t, 1))

	for _, flags := range []string{"--data-dir off", "--warm-dir off", "--save=", "--addr 127.0.0.1:0"} {
		dir := t.TempDir()
		serveIn(t, dir, strings.Fields("--addr "+addr+" "+flags)...).stop(t, syscall.SIGTERM)

		if files, _ := os.ReadDir(dir); len(files) > 0 {
			t.Errorf("want no file with %s, got %v", flags, files)
		}
	}
}

func TestServeSaysThatItsDefaultFolderIsUnusableAndServes(t *testing.T) {
	dir := t.TempDir()
	port := freePorts(t, 1)
	writeFile(t, filepath.Join(dir, fmt.Sprint("ringcache-", port)), "a file in the folder's place stops root too")

	p := serveIn(t, dir, "--addr", devAddr(port))
	contains(t, call(t, devAddr(port), "SET k v"), "+OK")
	p.stop(t, syscall.SIGTERM)

	contains(t, p.stderr.String(), "the keys will be lost at a stop", "data-dir")
}

func TestClusterStopNamesAMemberThatWouldLoseItsKeys(t *testing.T) {
	dir := t.TempDir()
	base := freePorts(t, 2)
	saver := devAddr(base)
	other := devAddr(base + 1)

	serveIn(t, dir, "--addr", saver)
	serveIn(t, dir, "--addr", other, "--seeds", saver, "--data-dir", "off")
	clusterCmd(t, saver, "wait", "--healthy", "--nodes", "2")

	_, refusal := runTo(t, exitFailed, command(t, nil, "cluster", "stop", "--addr", saver))
	contains(t, refusal, "nothing was stopped: "+other+" would lose its entries", "--discard")

	runTo(t, exitUsage, command(t, nil, "cluster", "stop", "--keep", "--discard", "--addr", saver))
	contains(t, clusterCmd(t, saver, "stop", "--discard"), "2 members have stopped")
}

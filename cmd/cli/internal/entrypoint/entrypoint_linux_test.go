package entrypoint

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestCommandsOfRedisServices(t *testing.T) {
	for command, want := range map[string]string{
		"":                          "redis-server --hz 1",
		"--requirepass a":           "redis-server --requirepass a --hz 1",
		"/etc/redis.conf --port 1":  "redis-server /etc/redis.conf --port 1 --hz 1",
		"valkey-server --save 30 1": "valkey-server --save 30 1 --hz 1",
		"redis-cli ping":            "redis-cli ping",
	} {
		got, isServer := complete(strings.Fields(command), " --hz  1\n")
		if strings.Join(got, " ") != want || isServer != strings.Contains(want, "-server") {
			t.Errorf("%q: %q, %t", command, got, isServer)
		}
	}
}

func TestMissingProgramIsNamedWithoutItsArguments(t *testing.T) {
	t.Setenv("PATH", t.TempDir())

	err := Run([]string{"redis-sentinel --requirepass hunter2"}, io.Discard)
	if !strings.Contains(err.Error(), `no program "redis-sentinel"`) || strings.Contains(err.Error(), "hunter2") {
		t.Error(err)
	}
}

func TestVolumeIsGivenAwayWithoutFollowingLinks(t *testing.T) {
	const user = 54321
	dir := t.TempDir()
	outside := t.TempDir()
	if err := errors.Join(os.MkdirAll(dir+"/a/b", 0o755), os.Symlink(outside, dir+"/link")); err != nil {
		t.Fatal(err)
	}

	// Without the right to do it, the fault has to be told.
	allowed := os.Chown(t.TempDir(), user, -1) == nil
	if err := giveAway(dir, user); allowed == errors.As(err, new(*fs.PathError)) {
		t.Fatalf("allowed: %t, but %v", allowed, err)
	}

	for path, given := range map[string]bool{dir: allowed, dir + "/a/b": allowed, outside: false} {
		var info syscall.Stat_t
		if err := syscall.Stat(path, &info); err != nil || (info.Uid == user) != given {
			t.Errorf("%s belongs to %d: %v", path, info.Uid, err)
		}
	}
}

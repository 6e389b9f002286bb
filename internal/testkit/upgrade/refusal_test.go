//go:build integration

package upgrade

import (
	"context"
	"crypto/sha256"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// advice is a part of what this build tells the operator.
const advice = "to upgrade, stop all nodes with `ringcache cluster stop --keep"

// fails runs a program that must end by itself, with an error that has some words.
func fails(t *testing.T, words, binary string, args ...string) {
	t.Helper()

	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()

	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"RINGCACHE_PASSWORD=" + password}
	out, err := cmd.CombinedOutput()
	if (err == nil) || (ctx.Err() != nil) || !strings.Contains(string(out), words) {
		t.Fatalf("%v has ended with %v; want a failure that says %q:\n%s", args, err, words, out)
	}
}

// isRefused starts a node that must give up with the advice.
func isRefused(t *testing.T, binary, addr, dir, seeds string) {
	t.Helper()

	fails(t, advice, binary, "serve", "--addr", addr, "--data-dir", dir, "--seeds", seeds, "--cluster-secret", clusterSecret, "--max-memory", "16mb")
}

// sumsOf returns the checksums of all files in a directory.
func sumsOf(t *testing.T, dir string) map[string][sha256.Size]byte {
	files := os.DirFS(dir)
	sums := map[string][sha256.Size]byte{}

	must(t, fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if (err != nil) || entry.IsDir() {
			return err
		}

		content, err := fs.ReadFile(files, path)
		sums[path] = sha256.Sum256(content)

		return err
	}))

	return sums
}

// With one seed for all, that node asks no seed. Only its files tell it of the others.
func TestRollingRestartStopsAtTheFirstNodeAndChangesNoFile(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	r := newCluster(t)
	r.seeds = r.addrs[0]
	r.startAll(old)
	app := r.use()

	t.Log("a new node")
	isRefused(t, current, freeAddr(t), t.TempDir(), r.seeds)

	for name, i := range map[string]int{"the seed": 0, "another member": 1} {
		t.Log(name)
		r.terminate(i)
		before := sumsOf(t, r.dirs[i])

		isRefused(t, current, r.addrs[i], r.dirs[i], r.seeds)
		if after := sumsOf(t, r.dirs[i]); !maps.Equal(before, after) {
			t.Errorf("the files of %s have changed from %x to %x", name, before, after)
		}
		app.visit(r.addrs[2], "without "+name)

		r.start(i, old)
		r.complete()
	}

	t.Log("the seed after a crash, which leaves no warm file")
	r.crash(0)
	isRefused(t, current, r.addrs[0], r.dirs[0], r.seeds)
	r.healthy(2, 2)

	r.keptAll(2)
	app.visit(r.addrs[2], "at the end")
}

func TestTheLastReleaseCannotJoin(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	r := newCluster(t)
	r.startAll(current)
	app := r.use()

	t.Log("a new node")
	isRefused(t, old, freeAddr(t), t.TempDir(), r.addrs[0])

	t.Log("a member")
	r.terminate(1)
	isRefused(t, old, r.addrs[1], r.dirs[1], strings.Join(r.addrs[:], ","))
	app.visit(r.addrs[0], "without the member")

	r.start(1, current)
	r.complete()
	r.keptAll(0)
	app.visit(r.addrs[0], "at the end")
}

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// building lets parallel tests wait for one build of a release.
var building sync.Mutex

// buildRelease builds a commit from the git history, and keeps the result in bin/ for later runs.
func buildRelease(t *testing.T, commit string) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()

	binary := filepath.Join(moduleRoot(t), "bin", "ringcache-"+commit)
	if _, err := os.Stat(binary); err == nil {
		return binary
	}

	run(t, nil, "go", "build", "-C", sourceOf(t, commit), "-buildvcs=false", "-ldflags=-s", "-o", binary, "./cmd/ringcache")

	return binary
}

// sourceOf unpacks a commit from the git history.
func sourceOf(t *testing.T, commit string) string {
	t.Helper()

	archive := filepath.Join(t.TempDir(), "source.zip")
	if out, err := exec.Command("git", "-C", moduleRoot(t), "archive", "-o", archive, commit).CombinedOutput(); err != nil {
		t.Skipf("commit %s is not in the git history here (a shallow clone, or a source archive): %v: %s", commit, err, out)
	}

	return unzip(t, archive)
}

// oldBinary returns the binary of the last release.
func oldBinary(t *testing.T) string { return buildRelease(t, latest(t)) }

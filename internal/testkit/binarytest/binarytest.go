// Package binarytest owns the ringcache program that tests start, and keeps such tests out of Go's
// test cache. It never starts the program itself. Parallel tests and packages may call it.
package binarytest

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Path returns the program, built from the working tree. With -short it skips the test: short runs
// are for the race detector, which does not see into other processes.
func Path(tb testing.TB) string {
	tb.Helper()
	if testing.Short() {
		tb.Skip("real processes are not started with -short")
	}

	path, err := Build()
	if err != nil {
		tb.Fatal(err)
	}

	return path
}

// Build is Path for a TestMain.
func Build() (string, error) {
	NoCache()

	return build()
}

// build brings bin/ringcache up to date. All packages share that file, so it is linked only once.
var build = sync.OnceValues(func() (string, error) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/ringcache/ringcache").Output()
	if err != nil {
		return "", fmt.Errorf("looking for the source of ring-cache: %w", err)
	}
	root := strings.TrimSpace(string(out))
	shared := filepath.Join(root, "bin", "ringcache")

	return shared, refresh(shared, root, "./cmd/ringcache")
})

// refresh builds a package of the module at root into a file that other tests may be running. It
// leaves a current file alone: go build would set its time, and a node refuses to restart into a
// binary that changes after its check.
func refresh(file, root, pkg string) error {
	private := fmt.Sprint(file, ".", os.Getpid())
	defer os.Remove(private)

	// The copy lets go build see whether there is anything to link.
	if old, err := os.ReadFile(file); err == nil {
		if err := os.WriteFile(private, old, 0o755); err != nil {
			return err
		}
	}

	if out, err := exec.Command("go", "build", "-C", root, "-o", private, pkg).CombinedOutput(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", pkg, err, out)
	}

	built, err := os.ReadFile(private)
	if err != nil {
		return err
	}

	// Another package may have built the same meanwhile.
	if current, _ := os.ReadFile(file); bytes.Equal(current, built) {
		return nil
	}

	return os.Rename(private, file)
}

// NoCache makes the next go test run this package again. Go's cache knows only what the test's own
// process has read, so it would repeat "ok" for a program that has been broken since.
func NoCache() { noCache() }

// The go command keeps no result without the log of what the test has read.
var noCache = sync.OnceFunc(func() {
	if !flag.Parsed() {
		flag.Parse()
	}

	log := flag.Lookup("test.testlogfile").Value
	_ = os.Remove(log.String()) // before the first test it does not exist
	_ = log.Set("")
})

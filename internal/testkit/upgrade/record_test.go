package upgrade

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var record = flag.String("record", "", "write testdata/releases/COMMIT from the source and the binary of this commit")

const releasesDir = "testdata/releases"

// release is a commit that is being recorded.
type release struct {
	commit string
	source string // a copy of its tree
	binary string
	dir    string // of its record
}

// write stores a file of the record.
func (r release) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(r.dir, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

// recordRelease is "make record-release". It takes nothing from the working tree but the
// questions that it asks.
func recordRelease(t *testing.T, revision string) {
	commit := strings.TrimSpace(run(t, nil, "git", "rev-parse", "--verify", "--short=7", revision+"^{commit}"))
	final := filepath.Join(releasesDir, commit)
	if _, err := os.Stat(final); err == nil {
		t.Fatalf("%s is recorded already, and a record never changes", commit)
	}
	archive := filepath.Join(t.TempDir(), "source.zip")
	run(t, nil, "git", "-C", moduleRoot(t), "archive", "-o", archive, commit)
	r := release{commit: commit, source: unzip(t, archive), binary: buildRelease(t, commit), dir: t.TempDir()}

	recordAPI(t, r)
	recordCommands(t, r)
	recordKeys(t, r)
	recordLiterals(t, r)
	recordOutputs(t, r)
	recordStored(t, r)
	if !t.Failed() {
		must(t, os.CopyFS(final, os.DirFS(r.dir)))
	}
}

func TestEveryRecordIsComplete(t *testing.T) {
	if *record != "" {
		recordRelease(t, *record)
	}
	eachRelease(t, func(t *testing.T, dir string) {
		for _, name := range []string{"api", "commands.txt", "keys.tsv", "literals.txt", "outputs.txt", "stored.zip"} {
			if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
				t.Error(err)
			}
		}
	})
}

// eachRelease runs a subtest with the directory of each record.
func eachRelease(t *testing.T, test func(t *testing.T, dir string)) {
	t.Helper()
	dirs, _ := filepath.Glob(filepath.Join(releasesDir, "*"))
	if len(dirs) == 0 {
		t.Fatal("no release is recorded in " + releasesDir)
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) { test(t, dir) })
	}
}

// moduleRoot finds the top of the working tree, wherever in it this package lies.
func moduleRoot(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOMOD").Output()
	must(t, err)
	return filepath.Dir(strings.TrimSpace(string(out)))
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

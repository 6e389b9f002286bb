package upgrade

import (
	"archive/zip"
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var record = flag.String("record", "", "write "+recordDir+" and the archives in "+storedDir+" from the source and the binary of this commit")

const (
	recordDir = "testdata/release"
	storedDir = "testdata/stored"
)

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

// archive keeps a directory among the stored data, unless an earlier recording has done so.
func (r release) archive(t *testing.T, kind string, fill func(dir string)) {
	path := filepath.Join(storedDir, kind+"-"+r.commit[:7]+".zip")
	if _, err := os.Stat(path); err == nil {
		return
	}

	dir := t.TempDir()
	fill(dir)

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	must(t, w.AddFS(os.DirFS(dir)))
	must(t, w.Close())
	if !t.Failed() {
		must(t, os.WriteFile(path, archive.Bytes(), 0o644))
	}
}

// recordRelease is "make record-release". It takes nothing from the working tree but the
// questions that it asks.
func recordRelease(t *testing.T, revision string) {
	commit := strings.TrimSpace(run(t, nil, "git", "rev-parse", "--verify", "--short=8", revision+"^{commit}"))
	r := release{commit: commit, source: sourceOf(t, commit), binary: buildRelease(t, commit), dir: t.TempDir()}

	r.archive(t, "node", func(dir string) { recordStored(t, r, dir) })
	recordClusters(t, r)

	r.write(t, "name.txt", strings.TrimSpace(readText(t, r.source, "VERSION"))+" "+commit+"\n")
	recordAPI(t, r)
	recordCommands(t, r)
	recordKeys(t, r)
	recordOutputs(t, r)
	if !t.Failed() {
		must(t, os.RemoveAll(recordDir))
		must(t, os.CopyFS(recordDir, os.DirFS(r.dir)))
	}
}

func TestTheLastReleaseHasLeftAllItsArchives(t *testing.T) {
	if *record != "" {
		recordRelease(t, *record)
	}

	archives, _ := filepath.Glob(filepath.Join(storedDir, "*-"+latest(t)[:7]+".zip"))

	// That one was written with a setting that no later release has.
	archives = slices.DeleteFunc(archives, func(name string) bool { return strings.HasPrefix(filepath.Base(name), "classes-") })

	if want := 1 + len(stoppedClusters); len(archives) != want {
		t.Errorf("it has left %q, want %d; run make record-release COMMIT=%s", archives, want, latest(t))
	}
}

// latest returns the commit of the last release.
func latest(t *testing.T) string { return strings.Fields(readText(t, recordDir, "name.txt"))[1] }

// eachArchive runs a subtest with a copy of each archive of a kind.
func eachArchive(t *testing.T, kind string, test func(t *testing.T, dir string)) {
	t.Helper()

	archives, _ := filepath.Glob(filepath.Join(storedDir, kind+"-*.zip"))
	if len(archives) == 0 {
		t.Fatalf("%s has no archive of the kind %s", storedDir, kind)
	}

	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".zip"), func(t *testing.T) { test(t, unzip(t, archive)) })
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

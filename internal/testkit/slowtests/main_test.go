package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

func file(lines ...string) *fstest.MapFile {
	return &fstest.MapFile{Data: []byte(strings.Join(lines, "\n") + "\n")}
}

func source(names ...string) *fstest.MapFile {
	var lines []string
	for _, name := range names {
		lines = append(lines, "func "+name+"(t *testing.T) {}")
	}

	return file(lines...)
}

// timings returns the file of a run that ended so many hours after the others began.
func timings(hour time.Duration, lines ...string) *fstest.MapFile {
	for i := range lines {
		lines[i] = mainModule + lines[i]
	}

	f := file(lines...)
	f.ModTime = time.Unix(0, 0).Add(hour * time.Hour)

	return f
}

func TestListFollowsTheTimings(t *testing.T) {
	project := fstest.MapFS{
		"x_test.go":        source("TestTwin", "TestQuick"),
		"a/x_test.go":      source("TestTwin", "TestGotSlow", "TestGotQuick", "TestStaysOut", "TestStaysIn", "TestNotTimed", "TestGuarantee"),
		"a/tagged_test.go": file("//go:build linux && integration", "func TestTagged(t *testing.T) {}"),
		"nested/go.mod":    file("module nested"),
		"nested/x_test.go": source("TestNested"),
		guaranteeFile:      file("# No key is lost.", "./a TestGuarantee"),
		slowFile:           file("./a TestGotQuick", "./a TestStaysOut", "./a TestNotTimed", "./a TestRemoved"),
		"bin/test-all.times": timings(1, " TestTwin 3", "/a TestTwin 0", "/a TestGotSlow 0", "/a TestGotQuick 0.1", "/a TestStaysOut 0.7",
			"/a TestStaysIn 0.7", "/a TestGuarantee 9", "/a TestTagged 9", "/a TestRemoved 9", "/nested TestNested 9"),
		"bin/test.times": timings(2, "/a TestGotSlow 2"),
	}

	got, err := generate(project)

	const want = listHeader + "\n. TestTwin\n\n./a TestGotSlow\n./a TestNotTimed\n./a TestStaysOut\n"
	if err != nil || got != want {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, want)
	}
}

func TestPackageOfSlowTestsKeepsOneInMakeTest(t *testing.T) {
	for list, want := range map[string]string{
		"":                 ". TestA\n",
		". TestA\n. TestB": ". TestA\n",
		". TestB":          ". TestB\n",
	} {
		got, err := generate(fstest.MapFS{
			"x_test.go":      source("TestA", "TestB"),
			guaranteeFile:    file(),
			slowFile:         file(list),
			"bin/test.times": timings(1, " TestA 3", " TestB 2"),
		})

		if err != nil || got != listHeader+"\n"+want {
			t.Errorf("after %q: %v\n%s", list, err, got)
		}
	}
}

func TestBadInputIsNamed(t *testing.T) {
	for name, want := range map[string]string{
		slowFile:         slowFile + ":1: want a directory",
		"bin/test.times": "bin/test.times: \"TestAlone",
		"bin/test.log":   "no timings",
	} {
		project := fstest.MapFS{slowFile: file(), guaranteeFile: file()}
		project[name] = file("TestAlone")

		if _, err := generate(project); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// After a rename, a slow test would return to make test unnoticed, and that of a guarantee could leave it.
func TestProjectsListsAreCurrent(t *testing.T) {
	project := os.DirFS("../../..")
	existing, err := findTests(project)
	if err != nil {
		t.Fatal(err)
	}

	slow, err := readList(project, slowFile)
	if err != nil {
		t.Fatal(err)
	}

	guarantees, err := readList(project, guaranteeFile)
	if err != nil || len(guarantees) == 0 {
		t.Fatalf("%s names no tests: %v", guaranteeFile, err)
	}

	for each := range slow {
		if !slices.Contains(existing, each) || guarantees[each] {
			t.Errorf("%s must not list %v; run make test, and then make slow-tests", slowFile, each)
		}
	}

	for each := range guarantees {
		if !slices.Contains(existing, each) {
			t.Errorf("%s names %v, which does not exist or has the tag integration; name another test of that guarantee", guaranteeFile, each)
		}
	}
}

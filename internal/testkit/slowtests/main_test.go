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
		slow.keptFile:      file("# No key is lost.", "./a TestGuarantee"),
		slow.file:          file("./a TestGotQuick", "./a TestStaysOut", "./a TestNotTimed", "./a TestRemoved"),
		"bin/test-all.times": timings(1, " TestTwin 3", "/a TestTwin 0", "/a TestGotSlow 0", "/a TestGotQuick 0.1", "/a TestStaysOut 0.7",
			"/a TestStaysIn 0.7", "/a TestGuarantee 9", "/a TestTagged 9", "/a TestRemoved 9", "/nested TestNested 9"),
		"bin/test.times": timings(2, "/a TestGotSlow 2"),
	}

	got, err := slow.generate(project)

	want := slow.header + "\n. TestTwin\n\n./a TestGotSlow\n./a TestNotTimed\n./a TestStaysOut\n"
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
		got, err := slow.generate(fstest.MapFS{
			"x_test.go":      source("TestA", "TestB"),
			slow.keptFile:    file(),
			slow.file:        file(list),
			"bin/test.times": timings(1, " TestA 3", " TestB 2"),
		})

		if err != nil || got != slow.header+"\n"+want {
			t.Errorf("after %q: %v\n%s", list, err, got)
		}
	}
}

func TestBadInputIsNamed(t *testing.T) {
	for name, want := range map[string]string{
		slow.file:        slow.file + ":1: want a directory",
		"bin/test.times": "bin/test.times: \"TestAlone",
		"bin/test.log":   "no timings",
	} {
		project := fstest.MapFS{slow.file: file(), slow.keptFile: file()}
		project[name] = file("TestAlone")

		if _, err := slow.generate(project); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyTheSlowestTestsOfAllModulesLeaveTheGate(t *testing.T) {
	project := fstest.MapFS{
		"a/x_test.go":      source("TestSlow", "TestSlowest", "TestGuarantee", "TestOnlyOfItsKind"),
		"a/tagged_test.go": file("//go:build integration", "func TestTagged(t *testing.T) {}"),
		"nested/go.mod":    file("module nested"),
		"nested/x_test.go": source("TestQuick", "TestNested"),
		slow.keptFile:      file("./a TestGuarantee"),
		slowest.keptFile:   file("./a TestOnlyOfItsKind"),
		slowest.file:       file(),
		"bin/test-all.times": timings(1, "/a TestSlow 3", "/a TestSlowest 9", "/a TestGuarantee 9", "/a TestOnlyOfItsKind 9",
			"/a TestTagged 9", "/nested TestNested 9"),
	}

	got, err := slowest.generate(project)

	want := slowest.header + "\n./a TestSlowest\n./a TestTagged\n\n./nested TestNested\n"
	if (err != nil) || (got != want) {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, want)
	}
}

// After a rename, a slow test would return unnoticed, and one that has to stay could leave.
func TestProjectsListsAreCurrent(t *testing.T) {
	project := os.DirFS("../../..")

	for _, list := range []cutoff{slow, slowest} {
		existing, err := findTests(project, list.everywhere)
		if err != nil {
			t.Fatal(err)
		}

		listed, err := readList(project, list.file)
		if err != nil {
			t.Fatal(err)
		}

		kept, err := list.kept(project)
		if (err != nil) || (len(kept) == 0) {
			t.Fatalf("%s names no tests: %v", list.keptFile, err)
		}

		for each := range listed {
			if !slices.Contains(existing, each) || kept[each] {
				t.Errorf("%s must not list %v; run make test, and then make slow-tests", list.file, each)
			}
		}

		for each := range kept {
			if !slices.Contains(existing, each) {
				t.Errorf("%s names %v, which does not exist or cannot run there; name another test of that kind", list.keptFile, each)
			}
		}
	}
}

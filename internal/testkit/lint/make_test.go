package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

// runMake runs a target of the Makefile, without setup, in a project that consists of files.
func runMake(t *testing.T, target string, files map[string]string, variables ...string) (string, error) {
	t.Helper()
	binarytest.NoCache()
	makefile, err := filepath.Abs("../../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS("../../../scripts")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"main.go", "report.go", "skips.go", "times.go"} {
		text, err := os.ReadFile("../testreport/" + name)
		if err != nil {
			t.Fatal(err)
		}
		files["internal/testkit/testreport/"+name] = string(text)
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		_ = os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for _, name := range []string{"MAKEFLAGS", "TESTFLAGS", "ONLY", "SKIP", "STRICT"} {
		t.Setenv(name, "")
	}
	out, err := exec.Command("make", append([]string{"-C", dir, "-f", makefile, "-o", "setup", target}, variables...)...).CombinedOutput()
	return string(out), err
}

func TestOldGoIsToldTheMinimum(t *testing.T) {
	for version, tooOld := range map[string]bool{"1.9": true, "1.19.8": true, "1.26.0": false, "1.100.1": false} {
		out, err := runMake(t, "build", map[string]string{
			"go.mod": "module m\ngo 1.26.0\n",
			"go":     "#!/bin/sh\necho go version go" + version + " linux/amd64\n",
		})
		if (err != nil) != tooOld || strings.Contains(out, "needs Go 1.26.0 or later, found "+version) != tooOld {
			t.Errorf("Go %s: %v\n%s", version, err, out)
		}
	}
}

func TestFailuresAreSummarised(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles test programs")
	}
	test := func(body string) string {
		return "package p\nimport \"testing\"\nfunc TestIt(t *testing.T) { " + body + " }\n"
	}
	out, err := runMake(t, "test-all", map[string]string{
		"go.mod":                "module m\ngo 1.26.0\n",
		"p_test.go":             test(""),
		"deep/go.mod":           "module n\ngo 1.26.0\n",
		"deep/broken/p_test.go": test("missing()"),
		"deep/noisy/p_test.go":  test(`for range 5000 { t.Log("noise") }; t.Error("the reason")`),
		"deep/panics/p_test.go": test(`panic("boom")`),
	})
	if err == nil || strings.Count(out, "\n") > 70 {
		t.Errorf("error %v and %d lines, want a short failure", err, strings.Count(out, "\n"))
	}
	for _, want := range []string{"ok  \tm\t", "FAIL\tn/noisy", "--- FAIL: TestIt", "the reason", "undefined: missing",
		"panic: boom", "panics/p_test.go:3", "1 passed, 3 failed"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing", want)
		}
	}
	t.Log(out)
}

func TestMissingProgramsStoppedAllTests(t *testing.T) {
	// This PATH has no apt-get either, so nothing is installed.
	dir := t.TempDir()
	for name, output := range map[string]string{"id": "1000", "uname": "Linux", "valkey-server": "", "valkey-cli": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+output), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	for flag, missing := range map[string]string{"": "systemd", "--race": "gcc"} {
		setup := exec.Command("bash", "../../../scripts/setup.sh", flag)
		setup.Env = []string{"PATH=" + dir}
		out, err := setup.CombinedOutput()

		mustFail := flag == "--race"
		if (err != nil) != mustFail || !strings.Contains(string(out), missing) || strings.Contains(string(out), "redis-server") {
			t.Errorf("setup.sh %s: %v\n%s", flag, err, out)
		}
	}
}

func TestUnlistedSkipFailsOnlyAStrictRun(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles test programs")
	}
	for _, strict := range []string{"", "1"} {
		out, err := runMake(t, "test-all", map[string]string{
			"go.mod":    "module m\ngo 1.26.0\n",
			"p_test.go": "package p\nimport \"testing\"\nfunc TestIt(t *testing.T) { t.Skip(\"php is missing\") }\n",
		}, "STRICT="+strict)
		if (err != nil) != (strict != "") || !strings.Contains(out, "php is missing") {
			t.Errorf("STRICT=%s: %v\n%s", strict, err, out)
		}
	}
}

func TestThePartsRunEachTestOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles test programs")
	}

	// Only failures are printed with their names.
	test := func(name string) string {
		return "package p\nimport \"testing\"\nfunc " + name + "(t *testing.T) { t.Fail() }\n"
	}
	out, _ := runMake(t, "parts", map[string]string{
		"go.mod":                    "module m\ngo 1.26.0\n",
		"scripts/experiments.mk":    "parts:\n\t-@PART=first scripts/test.sh a\n\t@echo THE REST\n\t-@PART=rest scripts/test.sh b\n\t@echo THE SLOWEST; PART=slowest scripts/test.sh c\n",
		"scripts/slow-tests.txt":    "# A comment.\n\n. TestSlow\n. TestSlowest\n",
		"scripts/slowest-tests.txt": "# A comment.\n\n. TestSlowest\n",
		"slowest_test.go":           test("TestSlowest"),
		"quick_test.go":             test("TestSlowOnlyByName"),
		"slow_test.go":              strings.Replace(test("TestSlow"), "t.Fail()", `t.Error("the slow twin")`, 1),
		"deep/twin_test.go":         strings.Replace(test("TestSlow"), "t.Fail()", `t.Error("the quick twin")`, 1),
		"deep/tagged_test.go":       "//go:build integration\n\n" + test("TestTagged"),
	})

	first, _, _ := strings.Cut(out, "THE REST")
	for ran, inFirst := range map[string]bool{"TestSlowOnlyByName (": true, "the quick twin": true, "the slow twin": false, "TestTagged (": false} {
		if strings.Count(out, ran) != 1 || strings.Contains(first, ran) != inFirst {
			t.Errorf("%q should appear once, in the first part: %v\n%s", ran, inFirst, out)
		}
	}

	_, last, _ := strings.Cut(out, "THE SLOWEST")
	if (strings.Count(out, "TestSlowest (") != 1) || !strings.Contains(last, "TestSlowest (") {
		t.Errorf("the slowest test should appear once, in the last part\n%s", out)
	}
}

func TestUnchangedPackageRanAgainInMakeTest(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles test programs")
	}

	// The third run has another list, so the cached result is not its own.
	out, _ := runMake(t, "thrice", map[string]string{
		"go.mod":                 "module m\ngo 1.26.0\n",
		"scripts/experiments.mk": "thrice:\n\t@PART=first scripts/test.sh a\n\t@PART=first scripts/test.sh b\n\t@echo >scripts/slow-tests.txt; PART=first scripts/test.sh c\n",
		"scripts/slow-tests.txt": ". TestSlow\n",
		"p_test.go":              "package p\nimport \"testing\"\nfunc TestQuick(t *testing.T) {}\nfunc TestSlow(t *testing.T) { t.Fail() }\n",
	})

	if !strings.Contains(out, "ok  \tm\t(cached)") || strings.Count(out, "--- FAIL: TestSlow") != 1 {
		t.Errorf("want a result from the cache, and then a failure:\n%s", out)
	}
}

//go:build integration

package published

import (
	"os"
	"path/filepath"
	"testing"
)

func TestResultOfAChangedTreeWasSaved(t *testing.T) {
	t.Chdir(t.TempDir())
	const results = "docs/performance/results"
	t.Setenv(resultsEnv, results)

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(args ...string) string {
		t.Helper()
		out, err := git(append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"}, args...)...)
		must(err)
		return out
	}
	saves := func(when string, want bool) {
		t.Helper()
		err := SaveRun(&Table{Name: "cpu", Head: []string{"load", "µs"}, Rows: [][]string{{"GET", "1"}}})
		if (err == nil) != want {
			t.Errorf("%s: %v", when, err)
		}
	}

	must(os.MkdirAll(results, 0o755))
	run("init")
	saves("without a commit", false)

	run("commit", "--allow-empty", "-m", "first")
	must(os.WriteFile("code.go", nil, 0o644))
	saves("with a new file", false)

	run("add", "code.go")
	run("commit", "-m", "second")
	saves("in a clean tree", true)
	saves("beside a new result", true)

	must(os.WriteFile("code.go", []byte("changed"), 0o644))
	saves("with a changed file", false)

	r, err := load(filepath.Join(results, "cpu.json"))
	must(err)
	if r.Runs != 2 || r.Commits[1] != run("rev-parse", "--short=8", "HEAD") {
		t.Errorf("%d runs of %v are saved", r.Runs, r.Commits)
	}
}

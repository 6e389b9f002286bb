package simulator

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var buildMutants = flag.Bool("mutants", false, "build the product with each planted fault, and demand that it is found")

// mutant is a fault that is planted in the product by replacing a piece of its source.
type mutant struct {
	name         string
	file         string // relative to internal/cluster
	right, wrong string
	script       string // the one of CI's that has to find it
	finding      string // the kind

	// A fault that needs a certain order of messages is found by a test in place of a script.
	pkg, test string // the package is relative to internal/cluster
}

// TestMutants is `make mutants`. Without its flag, it only checks that each fault can still be planted.
func TestMutants(t *testing.T) {
	for _, m := range slices.Concat(mutants, moveMutants, handoverMutants, copyMutants) {
		t.Run(m.name, func(t *testing.T) {
			overlay := m.plant(t)
			if m.test != "" {
				m.runTest(t, overlay)
				return
			}

			script := load(t, "testdata/"+m.script+".txt")
			if !*buildMutants {
				return
			}

			if r := Run(t, script, nil); len(r.Findings) > 0 {
				t.Fatalf("%s fails without the fault too: %v", m.script, r.Findings)
			}

			only := "^Test(ShareOf|Other)Scripts$/^" + m.script + "$"
			out, err := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-overlay", overlay, "-run", only).CombinedOutput()

			// A build that fails, or a panic, has found nothing.
			finding := regexp.MustCompile(m.finding + `: at [\d.]+s, .*`).Find(out)
			if err == nil || finding == nil {
				t.Fatalf("%s has no finding of kind %q:\n%s", m.script, m.finding, out)
			}
			t.Logf("found by %s: %s", m.script, finding)
		})
	}
}

// runTest demands that the test of a mutant fails with the fault. CI shows that it passes without.
func (m mutant) runTest(t *testing.T, overlay string) {
	if !*buildMutants {
		return
	}

	out, _ := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-overlay", overlay, "-run", "^"+m.test, "../../cluster/"+m.pkg).CombinedOutput()
	if !bytes.Contains(out, []byte("--- FAIL")) || bytes.Contains(out, []byte("panic:")) {
		t.Fatalf("%s has not found it:\n%s", m.test, out)
	}
	t.Logf("found by %s", m.test)
}

// plant writes the faulty source aside, and returns a file for the go command's flag -overlay.
func (m mutant) plant(t *testing.T) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	original, err := filepath.Abs("../../cluster/" + m.file)
	must(err)
	source, err := os.ReadFile(original)
	must(err)
	if n := strings.Count(string(source), m.right); n != 1 {
		t.Fatalf("%s has %q %d times, want once; update the mutant, and run make mutants", m.file, m.right, n)
	}

	faulty := filepath.Join(t.TempDir(), "faulty.go")
	must(os.WriteFile(faulty, []byte(strings.Replace(string(source), m.right, m.wrong, 1)), 0o644))

	overlay := filepath.Join(t.TempDir(), "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{original: faulty}})
	must(err)
	must(os.WriteFile(overlay, text, 0o644))
	return overlay
}

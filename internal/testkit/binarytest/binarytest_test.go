package binarytest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const callerEnv = "NOCACHE_CALLER"

// NoCache relies on how the go command works, so this asks the real one.
func TestBrokenProgramPassedFromTheCache(t *testing.T) {
	NoCache()

	for caller, wantCached := range map[string]bool{"Test": false, "TestMain": false, "nobody": true} {
		var out []byte
		for range 2 {
			cmd := exec.Command("go", "test", "-vet=off", "./testdata/caller")
			cmd.Env = append(os.Environ(), callerEnv+"="+caller)

			var err error
			if out, err = cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}

		if strings.Contains(string(out), "(cached)") != wantCached {
			t.Errorf("%s calls NoCache, and the second run prints %s", caller, out)
		}
	}
}

func TestAnotherPackageTouchedTheRunningProgram(t *testing.T) {
	root := t.TempDir()
	file := filepath.Join(root, "bin", "program")

	buildWith := func(body string) os.FileInfo {
		sources := map[string]string{"go.mod": "module program", "main.go": "package main; func main() {" + body + "}"}
		for name, text := range sources {
			if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		if err := refresh(file, root, "."); err != nil {
			t.Fatal(err)
		}

		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}

		return info
	}

	first := buildWith("")
	if again := buildWith(""); !os.SameFile(first, again) || !again.ModTime().Equal(first.ModTime()) {
		t.Error("a program that was up to date was touched")
	}

	if os.SameFile(first, buildWith("println()")) {
		t.Error("a change of the source did not replace the program")
	}
}

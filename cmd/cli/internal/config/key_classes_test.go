package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeyClassesThatCannotBeKeptAreReported(t *testing.T) {
	for text, says := range map[string]string{
		"\n  - a high a:* db1:\"b\"*\n  - b high c:*\nreplicas: 2": "",

		"a high a:* quota=30%":                  "80% of replica-memory",
		"a high a:* quota=1gb\nmax-memory: 1gb": "cut to 60%",
		"a high session":                        "end a prefix with *",
	} {
		file := filepath.Join(t.TempDir(), "ring.yaml")
		if err := os.WriteFile(file, []byte("key-classes: "+text), 0o600); err != nil {
			t.Fatal(err)
		}

		var got string
		if c, err := Load(Input{File: file, Memory: machine}); err != nil {
			got = err.Error()
		} else {
			got = strings.Join(c.Warnings(), "\n")
		}
		if !strings.Contains(got, says) || (says == "" && got != "") {
			t.Errorf("%q: %q, want %q", text, got, says)
		}
	}
}

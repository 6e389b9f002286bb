package replycode

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/testkit/golden"
)

func TestSentinels(t *testing.T) {
	for text, want := range map[string]struct{ afterGet, afterScript error }{
		"RCUNAVAILABLE 10.0.0.1:7001: refused":        {errs.ErrUnavailable, errs.ErrUnavailable},
		"TRYAGAIN slot 5 is changing its owner":       {errs.ErrUnavailable, errs.ErrUnavailable},
		"TRYAGAIN later":                              {errs.ErrUnavailable, nil},
		"OOM command not allowed script: ab12":        {errs.ErrNoMemory, errs.ErrNoMemory},
		"ERR value is not an integer or out of range": {errs.ErrNotInteger, errs.ErrNotInteger},
		"RCLOADFAILED the sum would overflow":         {},
		"ERR syntax error":                            {},
		"":                                            {},
	} {
		for id, want := range map[command.ID]error{command.Get: want.afterGet, command.Eval: want.afterScript} {
			if got := Sentinel(command.ByID(id), text); got != want {
				t.Errorf("%q after %s: %v, want %v", text, command.ByID(id).Name, got, want)
			}
		}
	}
}

func TestEveryVerdictNamesTheServersWords(t *testing.T) {
	for _, r := range table {
		if (r.verdict != MayHaveRun) != (r.words != nil) {
			t.Errorf("%s needs both a verdict and words, or neither", r.code)
		}
	}
}

func TestCodesAreSpelledOnlyInTheTable(t *testing.T) {
	literal := regexp.MustCompile(`"-?(RC[A-Z]{3,})[ "]`)
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		source, err := os.ReadFile(path)
		for _, found := range literal.FindAllStringSubmatch(string(source), -1) {
			hasRow := slices.ContainsFunc(table, func(r row) bool { return r.code == found[1] })
			if !hasRow || filepath.Base(filepath.Dir(path)) != "replycode" {
				t.Errorf("%s spells %s; use a constant of package replycode, with a row in its table", path, found[1])
			}
		}
		return err
	}

	for _, dir := range []string{"internal", "client", "cmd", "lua"} {
		if err := filepath.WalkDir("../../../"+dir, check); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDocs(t *testing.T) {
	const path = "../../../docs/reference/errors.md"
	const head = "| code | Go error | any command may be repeated | what to do |\n|---|---|---|---|\n"
	names := map[error]string{errs.ErrUnavailable: "`ErrUnavailable`", errs.ErrAuth: "`ErrAuth`",
		errs.ErrNoMemory: "`ErrNoMemory`", errs.ErrTooLarge: "`ErrTooLarge`"}

	var rows strings.Builder
	for _, r := range table {
		if r.advice == "" {
			continue
		}
		if r.err != nil && names[r.err] == "" {
			t.Errorf("%s: add the public name of its error to this test", r.code)
		}

		repeat := ""
		if r.verdict.Repeatable() {
			repeat = "yes"
		}
		fmt.Fprintf(&rows, "| `%s` | %s | %s | %s |\n", r.code, names[r.err], repeat, r.advice)
	}

	page, err := os.ReadFile(path)
	before, rest, found := strings.Cut(string(page), head)
	if err != nil || !found {
		t.Fatalf("no table of codes in %s: %v", path, err)
	}
	_, after, _ := strings.Cut(rest, "\n\n")
	golden.Page(t, path, before+head+rows.String()+"\n"+after)
}

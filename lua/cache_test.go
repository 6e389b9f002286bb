package lua

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"testing"
)

func hasScript(e *Engine, source string) bool {
	return e.Exists(fmt.Appendf(nil, "%x", sha1.Sum([]byte(source))))
}

func mustLoad(t *testing.T, e *Engine, source string) {
	t.Helper()
	if _, err := e.Load([]byte(source)); err != nil {
		t.Fatal(err)
	}
}

func TestEvalPushedLoadedScriptsOut(t *testing.T) {
	for evals, padding := range map[int]int{MaxScripts + 10: 0, 50: 200 << 10} {
		e := New(nil)
		run(t, e, "return 'run first'")
		mustLoad(t, e, "return 'run first'")
		mustLoad(t, e, "return 'loaded first'")
		run(t, e, "return 'loaded first'")

		for i := range evals {
			run(t, e, fmt.Sprint("return ", i, strings.Repeat(" ", padding)))
		}

		if !hasScript(e, "return 'run first'") || !hasScript(e, "return 'loaded first'") {
			t.Errorf("a loaded script is gone after %d EVALs", evals)
		}
		if scripts, bytes := e.Kept(); scripts > MaxScripts || bytes > MaxKept {
			t.Errorf("%d scripts of %d bytes are kept", scripts, bytes)
		}
	}
}

func TestEvalKeepsItsScriptBesideAFullLoad(t *testing.T) {
	e := New(nil)
	for i := range MaxScripts {
		mustLoad(t, e, fmt.Sprint("return ", i))
	}
	for i := range 200 {
		run(t, e, fmt.Sprint("return -", i))
	}

	if scripts, _ := e.Kept(); scripts != MaxScripts+MaxScripts/evalShare || !hasScript(e, "return 0") || !hasScript(e, "return -100") {
		t.Errorf("%d scripts are kept, or the wrong ones", scripts)
	}
}

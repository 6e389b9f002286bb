package cutover

import (
	"fmt"
	"testing"
)

func TestEvalCrowdedLoadedScriptsOutOfAMove(t *testing.T) {
	c := scriptCache{byDigest: map[string]script{}}
	for i := range maxScripts + 10 {
		c.see(fmt.Sprint(i), fmt.Append(nil, "return ", i), false)
	}
	if loads, _ := c.unshared(true); len(loads) != maxScripts/unaskedShare {
		t.Errorf("%d scripts of EVAL are loaded", len(loads))
	}

	c.see("late", []byte("return 'late'"), true)
	c.see("1000", nil, false)
	if loads, _ := c.unshared(true); len(loads) != 2 {
		t.Errorf("%d scripts are shared; want the loaded one, and the one that was called by its digest", len(loads))
	}
}

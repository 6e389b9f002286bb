package scriptshare

import (
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/exec"
)

func TestGeneratedScriptsDisplaceNoLoadedSpare(t *testing.T) {
	for _, size := range []int{10, 100_000} {
		var s spares
		s.add(exec.ScriptSource{SHA: "loaded", Loaded: true}, 0)
		s.add(exec.ScriptSource{SHA: "loaded"}, 0) // another member has had it by EVAL

		source := strings.Repeat("x", size)
		for i := range 3 * maxSpares {
			s.add(exec.ScriptSource{SHA: strconv.Itoa(i), Source: source}, 0)
		}

		_, hasLoaded := s.find("loaded", 0)
		_, hasLatest := s.find(strconv.Itoa(3*maxSpares-1), 0)
		if n := len(s.all(0)); !hasLoaded || !hasLatest || n != 1+min(maxSpares, maxEvaledBytes/size) {
			t.Errorf("scripts of %d bytes: %d are kept; the loaded one: %t, the latest: %t", size, n, hasLoaded, hasLatest)
		}
	}
}

func TestSparesEndWithTheirEra(t *testing.T) {
	var s spares
	s.add(exec.ScriptSource{SHA: "before"}, 1)
	s.add(exec.ScriptSource{SHA: "after"}, 2)
	s.add(exec.ScriptSource{SHA: "late"}, 1)

	if all := s.all(2); len(all) != 1 || all[0].SHA != "after" {
		t.Errorf("the spares are %v", all)
	}
}

package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

func TestInAStartOfAllEntriesWaitOnlyForAFileOfTheirCluster(t *testing.T) {
	h := first()
	h.Suspect(changes.Writer{Process: 7, Since: 5 * second}, 5*second, changes.Doubt{Hides: true, Cause: changes.Stop, Of: 1, Due: DueOf(true, merged)})
	host := copyOf(after(2), Served|Live)
	startsAll := func(m *Meeting) { m.StartsAll = true }

	for _, tc := range []mergeCase{
		{"a file of a member", []Copy{copyOf(h, Served|Stored), host}, startsAll, []string{"ab", "ab"}, withheld},
		{"a file of another cluster", []Copy{copyOf(h, Served|Stored|Foreign), host}, startsAll, []string{"", "ab"}, served},
	} {
		tc.run(t)
	}
}

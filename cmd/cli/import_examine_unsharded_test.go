package cli

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/examine"
)

func TestExamineNamesTheGuideIfOnlyShardingIsInTheWay(t *testing.T) {
	everywhere := examine.Verdicts{Single: examine.Check, Proxy: examine.Check, Cluster: examine.Check}
	sharded := examine.Verdicts{Single: examine.Yes, Proxy: examine.Check, Cluster: examine.Check}

	for second, want := range map[examine.Verdicts]bool{sharded: true, everywhere: false} {
		var out strings.Builder
		examinationTable(&out, &examine.Report{Verdicts: everywhere, Findings: []examine.Finding{{Verdicts: everywhere}, {Verdicts: second}}})

		if strings.Contains(out.String(), "docs/start/replace-sentinel.md") != want {
			t.Errorf("want the guide to be named: %v, got\n%s", want, &out)
		}
	}
}

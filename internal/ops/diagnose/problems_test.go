package diagnose

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestProblemsOfTheStatusWereEnglishOnChinesePages(t *testing.T) {
	status := controlapi.Status{View: "1"}
	status.Judge([]controlapi.Node{
		{Addr: "[::1]:1", Health: "suspect"},
		{Addr: "[::1]:2", Health: "dead", State: "joining"},
		{Addr: "[::1]:3", Health: "degraded", Answers: true, Figures: controlapi.Figures{View: "2", Unreached: []string{"[::1]:4"}}},
		{Addr: "[::1]:4", Health: "alive", Answers: true, Figures: controlapi.Figures{View: "1", PinsDigest: "other", UnsteadyMS: 9000}},
	}, "")
	english := regexp.MustCompile(`[a-z]`)
	for _, w := range []Words{problemsOf(status.Problems), OfStatus(&status, "")[0].Details[0]} {
		if english.MatchString(w.ZH) || !strings.HasPrefix(w.ZH, "[::1]:1 疑似故障；") || !strings.HasPrefix(w.EN, "[::1]:1 is suspect; ") {
			t.Errorf("%q", w)
		}
	}
	source, err := os.ReadFile("../../protocol/controlapi/status.go")
	const beyondCalls = 3 // one call has three kinds of health, and the line on moves is no call
	if n := strings.Count(string(source), "\tproblem(") + beyondCalls; err != nil || n != len(problemWords) {
		t.Errorf("Judge has %d problems, and %d are translated: %v", n, len(problemWords), err)
	}
}

//go:build integration

package examine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/importer"
)

func TestYesForWhatWasNotSeen(t *testing.T) {
	var many strings.Builder
	many.WriteString("MSET")
	for i := range 3000 {
		fmt.Fprintf(&many, " k%d v", i)
	}

	for _, c := range []struct {
		commands           string
		all                bool
		verdicts, evidence string
	}{
		{many.String(), false, "{check check check}", "--all"},
		{many.String(), true, "{yes yes check}", "MSET"},
		{many.String() + ";SETRANGE options 600000 x", true, "{yes check check}", "600001 bytes"},
		{"HSET h f " + strings.Repeat("x", 2<<20), true, "{yes check check}", "none of its elements"},
		{"SET a 1;EVAL return(redis.call('info')) 0", false, "{check check check}", "such as INFO"},
		{"RPUSH app_queues:default job", false, "{check check check}", "job queue"},
		{"LPOP jobs", false, "{check check check}", "job queue"},
	} {
		r := examinedBy(t, c.commands, c.all)
		if fmt.Sprint(r.Verdicts) != c.verdicts || !strings.Contains(fmt.Sprint(r.Findings), c.evidence) || r.Whole != (r.Sampled == r.Keys) {
			t.Errorf("%.40q: want %s for %s in %+v", c.commands, c.verdicts, c.evidence, r)
		}
	}
}

func TestVerdictOnTheConfiguration(t *testing.T) {
	for _, c := range []struct {
		version string
		config  map[string]string
		want    Verdict
	}{
		{"7.0.0", nil, Check},
		{"7.0.0", map[string]string{"acl-pubsub-default": "allchannels"}, Check},
		{"6.2.0", map[string]string{"acl-pubsub-default": "allchannels"}, Yes},
	} {
		r := Report{Verdicts: everyWay(Yes)}
		survey := importer.Survey{Info: map[string]string{"redis_version": c.version}, Config: c.config}
		r.judgeSetup(&survey, Options{Objections: func(all map[string]string) map[string]string { return all }})
		if r.Verdicts.Single != c.want {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}

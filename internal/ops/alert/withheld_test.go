package alert

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

// withholdingNode has lost a member, which is the graver finding.
type withholdingNode struct{ calmNode }

func (*withholdingNode) ClusterReport(int64) (*diagnose.ClusterReport, error) {
	return &diagnose.ClusterReport{
		AtMS:       time.Now().UnixMilli(),
		TopFinding: diagnose.Finding{Rule: "out", Level: diagnose.Critical, Addr: "c:1", Addrs: []string{"c:1"}},
		Also: []diagnose.Finding{
			{Rule: "misses", Level: diagnose.Warning},
			{Rule: "fading", Level: diagnose.Warning, Cause: diagnose.CauseWithheld, Title: diagnose.Words{EN: "40% of the keys are withheld"}},
		},
	}, nil
}

func TestAnotherIncidentHidWithheldKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		var posts []string
		Run(ctx, new(withholdingNode), Options{URL: "http://127.0.0.1/", Format: "auto", Logger: slog.New(slog.DiscardHandler),
			Transport: hook(func(_ *http.Request, body string) (int, string) {
				posts = append(posts, body)

				return 200, "ok"
			})})

		if len(posts) != 2 || !strings.Contains(posts[1], "40% of the keys are withheld") {
			t.Errorf("the webhook got %q", posts)
		}
	})
}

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
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// calmNode is always on duty, and its history shows nothing.
type calmNode struct{ notes []byte }

func (n *calmNode) OnDuty() ([]byte, bool)  { return n.notes, true }
func (n *calmNode) LeaveNotes(notes []byte) { n.notes = notes }

func (n *calmNode) ClusterReport(int64) (*diagnose.ClusterReport, error) {
	return &diagnose.ClusterReport{AtMS: time.Now().UnixMilli(), TopFinding: diagnose.Finding{Rule: "ok"}}, nil
}

func TestGraceIsAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		began := time.Now()
		live := func() []diagnose.Finding {
			if time.Since(began) > 20*time.Second {
				return nil
			}
			return diagnose.OfOutages(&controlapi.Protection{Outages: []controlapi.Outage{{Keys: "page:*", SinceMS: began.UnixMilli()}}}, "")
		}

		var posts []string
		record := func(_ *http.Request, body string) (int, string) {
			posts = append(posts, body)
			return 200, "ok"
		}

		Run(ctx, new(calmNode), Options{URL: "http://127.0.0.1/", Format: "json", Transport: hook(record), Logger: slog.New(slog.DiscardHandler), Live: live})
		if len(posts) != 2 || !strings.Contains(posts[0], "page:*") || !strings.Contains(posts[1], `"resolved"`) {
			t.Error(posts)
		}
	})
}

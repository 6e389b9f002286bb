package group

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// oneMember is a cluster whose other node answers at once.
type oneMember struct {
	Members
	answer Dropped
	err    error
}

func (m *oneMember) Roster() Roster { return Roster{Addrs: []string{"b:1"}, View: 7} }

func (m *oneMember) DropAt(context.Context, string, string, []string) (Dropped, error) {
	return m.answer, m.err
}

func TestRecallWaitsUnlessEveryPossibleHolderHasAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := &oneMember{}
		r := newRecaller(member, "g", -1)

		for _, step := range []struct {
			what   string
			member oneMember
			want   time.Duration
		}{
			{"agrees", oneMember{answer: Dropped{View: 7}}, 0},
			{"knows other members", oneMember{answer: Dropped{View: 8}}, DefaultHotTTL},
			{"does not know the message", oneMember{err: errors.New("ERR")}, DefaultHotTTL},
			{"has a longer HotTTL", oneMember{answer: Dropped{View: 7, Life: time.Minute}}, 0},
			{"fails after that", oneMember{err: errors.New("refused")}, time.Minute},
		} {
			*member = step.member
			began := time.Now()
			err := r.recall(t.Context(), []string{"g:k"})

			if took := time.Since(began); (err != nil) || (took != step.want) {
				t.Errorf("a member that %s: %v after %v, want nil after %v", step.what, err, took, step.want)
			}
		}
	})
}

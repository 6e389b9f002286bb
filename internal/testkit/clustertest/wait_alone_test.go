package clustertest

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestWaitForNoReplicaAnswersAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) { o.Replicas = 1 }
		s.Add("a")
		s.Do("a", "SET", "k", "v")

		answersAtOnce := func(host string) {
			t.Helper()

			began := time.Now()
			if v := s.Do(host, "WAIT", "0", "0"); (v.Err() != nil) || (time.Since(began) > 50*time.Millisecond) {
				t.Errorf("%s answers %q after %v, want a number at once", host, v.Text(), time.Since(began))
			}
		}
		answersAtOnce("a")

		s.Add("b", "a")
		s.Settled()
		s.Net.Pause("b", true)
		defer s.Net.Pause("b", false)
		answersAtOnce("a")
	})
}

package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestHeartbeatsDoNotVouchForChangesInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.posts = false
		s.planBelow(1)

		<-time.After(3 * time.Second)
		if !s.receiver.CurrentWithin(s.owner, 1100) || s.receiver.CurrentWithin(handoff.Peer{ID: s.owner.ID, Boot: 2}, 1100) {
			t.Fatal("an idle stream must vouch for the copies of its process, and only for those")
		}

		// Heartbeats pass at once, while the backlog takes ten seconds.
		s.setFault(func(b *Batch) (error, error) {
			if b.Len() > 0 {
				<-time.After(time.Second)
			}
			return nil, nil
		})
		for range 10 * copyKeys {
			s.from.Keyspace(nil).In(1).FlushDB()
		}

		<-time.After(6 * time.Second)
		if s.receiver.CurrentWithin(s.owner, 5900) {
			t.Error("the copies count as newer than changes that have not been sent")
		}

		s.setFault(nil)
		<-time.After(3 * time.Second)
		if !s.receiver.CurrentWithin(s.owner, 1100) {
			t.Error("the copies count as old after the stream has caught up")
		}
	})
}

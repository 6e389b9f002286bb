package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLoneWriteWokeTheLoopASecondTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)
		<-time.After(10 * time.Millisecond)

		// turn is one of a loop. It returns how many copies there were when the replies left, and afterwards.
		turn := func(key string) (atReply, after int, again bool) {
			atReply = -1
			synctest.Wait()
			s.streams.Attend()
			s.store(key, 1, "v")
			again = s.streams.RunErrands(true, false, func() { atReply = len(content(s.to)) })

			return atReply, len(content(s.to)), again
		}

		if atReply, after, again := turn("lone"); atReply != 0 || after != 1 || again {
			t.Errorf("a lone write: %d copies at its reply, %d after it, put off: %v", atReply, after, again)
		}

		// Frequent writes still share a Batch, and their replies a system call.
		if atReply, after, again := turn("second"); atReply != -1 || after != 1 || !again {
			t.Errorf("a write just behind it: %d copies at its reply, %d after it, put off: %v", atReply, after, again)
		}
		<-time.After(errandAfter)
		if _, after, again := turn("third"); after != 3 || again {
			t.Errorf("after the pause: %d copies, put off: %v", after, again)
		}
	})
}

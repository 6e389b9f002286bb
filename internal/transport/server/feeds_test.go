package server

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
)

// A proxy holds a feed at each turn until it has read what other nodes took before that time. A publisher that comes to a
// new node later than the first one therefore needs a turn of its own in the replay, or it overtakes its messages at the old node.
func TestReplayOfANewNodeKeepsEachTurnInItsPlace(t *testing.T) {
	for subscribe, want := range map[string]string{
		"SUBSCRIBE early": "turn 1, a, b, turn 5, e",
		"SUBSCRIBE late":  "turn 3, c, d",
		"PSUBSCRIBE *":    "turn 1, a, b, turn 3, c, d, turn 5, e",
	} {
		t.Run(subscribe, func(t *testing.T) {
			began := time.Now()
			var seconds atomic.Int64
			s, _ := start(t, Options{Now: func() time.Time { return began.Add(time.Duration(seconds.Load()) * time.Second) }})
			s.SetMembers([]msgfeed.Member{{Addr: "new:7001"}})
			s.KeepRecent(true)

			publish := func(channel, text string) {
				seconds.Add(1)
				s.publish(&publication{channel: []byte(channel), text: []byte(text)})
			}

			publish("early", "a")
			publish("early", "b")
			s.NoteTurn()
			publish("late", "c")
			publish("late", "d")
			s.NoteTurn()
			publish("early", "e")

			feed := dial(t, s)
			feed.send("HELLO 3\r\nCLIENT CAPA " + msgfeed.Open + "\r\n" + subscribe + "\r\nCLIENT CAPA " + msgfeed.Replay + "\r\n")

			if got := turnsAndMessages(feed, strings.Count(want, ",")+1, began); got != want {
				t.Errorf("the feed got %q, want %q", got, want)
			}
		})
	}
}

// turnsAndMessages reads n of them from a feed. A turn is shown with its seconds since a time, and a message by its text.
func turnsAndMessages(feed *peerConn, n int, since time.Time) string {
	_ = feed.SetReadDeadline(time.Now().Add(10 * time.Second)) // the reads meet any error too

	var got []string
	for len(got) < n {
		v, err := feed.value()
		if err != nil {
			break // the caller sees what is missing
		}

		switch notice, _ := msgfeed.Decode(v); {
		case notice.Kind == msgfeed.Turn:
			got = append(got, "turn "+strconv.Itoa(int(time.Unix(0, notice.At).Sub(since)/time.Second)))
		case (len(v.Elems) > 0) && strings.HasSuffix(v.Elems[0].Text(), "message"):
			got = append(got, v.Elems[len(v.Elems)-1].Text())
		}
	}

	return strings.Join(got, ", ")
}

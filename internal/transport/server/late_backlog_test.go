package server

import (
	"testing"
	"time"
)

func TestHowLongABacklogIsAwaited(t *testing.T) {
	const never = -time.Hour
	verdict := time.Unix(1e9, 0)

	for name, c := range map[string]struct {
		cut         time.Duration // its length; 0: the process stood still
		first, last time.Duration // when commands arrive, after the verdict
		unread      time.Duration // for how long bytes wait in the socket
		want        time.Duration
	}{
		"idle":                  {first: never, last: never, want: reachEvery},
		"a backlog of a second": {last: time.Second, want: time.Second + reachEvery},
		"commands without end":  {last: time.Hour, want: maxBacklogRounds * reachEvery},
		"a starved node closed it with writes unread": {first: never, last: never, unread: 5 * time.Second, want: 5*time.Second + reachEvery},
		"more than the node can refuse":               {last: time.Hour, unread: time.Hour, want: maxRoundsBehind * reachEvery},
		"idle beyond a cut":                           {cut: 20 * time.Second, first: never, last: never, want: 40*time.Second + reachEvery},
		"idle beyond a long cut":                      {cut: time.Hour, first: never, last: never, want: maxRetransmitWait + reachEvery},
		"retransmitted long after one":                {cut: 20 * time.Second, first: 15 * time.Second, last: 15 * time.Second, want: 15*time.Second + reachEvery},
	} {
		d := &doubt{cut: c.cut > 0, from: verdict.Add(-c.cut), to: verdict.Add(-c.cut / 2)}
		socket := &reachable{}
		s := &Session{srv: &Server{started: verdict.Add(-2 * time.Hour)}, transport: socket}
		s.profile.Store(&profile{libName: "ioredis"})

		var b backlogs
		b.open()
		waited := time.Duration(0)
		for ; waited < time.Hour; waited += reachEvery {
			if waited >= c.first {
				s.active.Store((2*time.Hour + min(waited, c.last)).Milliseconds())
			}
			socket.unread = waited < c.unread
			b.beginRound()
			if !b.awaits(s, d, verdict.Add(waited)) {
				break
			}
		}

		if waited != c.want || s.doubt.Load() != b.over {
			t.Errorf("%s: the session ends after %v, want %v", name, waited, c.want)
		}
	}
}

// reachable is a connection whose other end answers probes.
type reachable struct {
	transport
	unread bool
}

func (*reachable) outOfReach() bool { return false }

func (r *reachable) inputWaits() bool { return r.unread }

package proxy

import (
	"io"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	untilReplica = 300 * time.Millisecond
	// untilCopied is long enough for a heartbeat to follow a write.
	untilCopied = 2 * time.Second
	failedReply = "-RCUNAVAILABLE..."
)

// withReplicaReads adds the keys {$a}0 to {$a}9, with the value old.
func withReplicaReads(t *testing.T, loops int, test func(*freezer)) {
	withReplicas(t, 1, Options{ReplicaReads: true, LaggingReplicas: true, FailFast: FailAfterPause, Server: server.Options{Loops: loops}}, func(f *freezer) {
		f.want("MSET"+numbered(" {$a}%d old", 10), "OK")
		<-time.After(untilCopied)
		test(f)
	})
}

func (f *freezer) want(commands, replies string) {
	f.t.Helper()
	f.dial().want(f.keys.Replace(commands), replies)
}

func TestReplicaAnswersForASilentOwnerUntilItIsTooOld(t *testing.T) {
	withReplicaReads(t, 1, func(f *freezer) {
		tooOld := time.Now().Add(respclient.MaxReplicaAge)
		f.sim.Net.Pause("a", true)
		f.wantAfter(untilReplica, "GET $a", "A")
		f.wantAfter(time.Second, "GET {$a}absent", failedReply)

		// The connection is given up meanwhile, and the breaker opens.
		for time.Until(tooOld) > untilCopied {
			f.wantAfter(0, "GET $a; MGET $a $b; EXISTS $a {$a}0", "A; [A B]; 2")
			<-time.After(untilReplica)
		}
		f.wantAfter(0, "GET {$a}absent; GET $a; EXISTS $a {$a}absent", hungReply+"; A; "+hungReply)
		for _, ownersOnly := range []string{"CLIENT CAPA fresh; GET $a", "WATCH $b; GET $a", "MULTI; GET $a; EXEC", "HELLO 3; CLIENT TRACKING ON; GET $a"} {
			f.want(ownersOnly, "..."+hungReply)
		}

		<-time.After(time.Until(tooOld))
		f.wantAfter(0, "GET $a", hungReply)

		f.sim.Net.Pause("a", false)
		<-time.After(untilCopied)
		before := f.proxy.replicas.count()
		f.wantAfter(0, "GET $a; GET {$a}absent", "A; nil")
		if after := f.proxy.replicas.count(); before == 0 || after != before {
			f.t.Errorf("replicas answered %d reads before the owner's return, and %d after it", before, after-before)
		}
	})
}

func TestReadsWithoutAReplicaOccupiedAllWorkers(t *testing.T) {
	withReplicaReads(t, 2, func(f *freezer) {
		f.sim.Net.Pause("a", true)
		f.wantAfter(time.Second, "DEL {$a}0", failedReply)
		f.want("GET $a", "A") // the other loop notices the silence
		for range 2 {
			f.wantAfter(0, "GET {$a}absent; GET {$a}0; GET $a", hungReply+"; "+hungReply+"; A")
		}

		// Writes still wait through a pause of three seconds.
		time.AfterFunc(untilReplica, func() { f.sim.Net.Pause("a", false) })
		f.wantAfter(untilReplica, "SET $a X", "OK")
		f.wantAfter(0, "GET {$a}absent", "nil")
	})
}

func TestReadsWithoutAReplicaWaitWithoutFailFast(t *testing.T) {
	withReplicas(t, 1, Options{ReplicaReads: true}, func(f *freezer) {
		<-time.After(untilCopied)
		f.sim.Net.Pause("a", true)
		for range 2 {
			f.wantAfter(time.Second, "GET {$a}absent", failedReply)
		}
	})
}

func TestReplicaDoesNotAnswerWithoutTheSetting(t *testing.T) {
	withReplicas(t, 1, Options{}, func(f *freezer) {
		<-time.After(untilCopied)
		f.sim.Net.Pause("a", true)
		f.wantAfter(time.Second, "GET $a", failedReply)
	})
}

// Only the proxy loses the owner, so the replica stays current and its age protects nothing.
func TestReplicaDoesNotAnswerWhatTheProxyTriedToWrite(t *testing.T) {
	withReplicaReads(t, 2, func(f *freezer) {
		f.sim.Net.Block("proxy", "a", true)
		for _, write := range []string{"DEL {$a}0", "HELLO 3; SET {$a}1 new", "DEL {$b}x {$a}2", "MULTI; DEL {$a}3; DEL {$b}x; EXEC", "RENAME $b {$a}4"} {
			f.dial().do(f.keys.Replace(write))
		}

		memcached, err := f.sim.Net.Dialer("client")(f.t.Context(), f.proxy.MemcachedAddr())
		check(f.t, err)
		defer memcached.Close()
		_, err = io.WriteString(memcached, f.keys.Replace("append {$a}5 0 0 1\r\nx\r\n"))
		check(f.t, err)

		<-time.After(2 * respclient.MaxReplicaAge)
		for range f.proxy.loops {
			f.want(numbered("GET {$a}%d;", 7), hungReply+hungReply+hungReply+hungReply+hungReply+hungReply+"; old")
		}

		f.want("EVAL return 1 {$a}9", failedReply)
		<-time.After(untilCopied)
		f.want("GET $a", hungReply)
	})
}

func TestReplicaDoesNotAnswerAfterAFailedFlush(t *testing.T) {
	withReplicaReads(t, 1, func(f *freezer) {
		f.sim.Net.Pause("a", true)
		f.want("GET $a", "A")

		// Another database is flushed, since the holder would drop the replicas of this one itself.
		f.want("SELECT 1; FLUSHDB", "OK; "+failedReply)
		f.want("GET $a", failedReply)
	})
}

func TestReplicaDoesNotUndoAConfirmedWrite(t *testing.T) {
	withReplicaReads(t, 2, func(f *freezer) {
		f.sim.Net.Block("a", "b", true)
		f.sim.Net.Block("a", "c", true)
		f.want("DEL {$a}0", "1")
		f.want("WATCH {$a}1; MULTI; DEL {$a}1; EXEC", "OK; OK; QUEUED; [1]")
		<-time.After(time.Second)
		f.want("GET $a", "A")

		f.sim.Net.Pause("a", true)
		f.want("GET {$a}0", failedReply)
		f.want("GET {$a}1", failedReply)
		f.want("GET {$a}2", "old")
	})
}

// withLaggingReplica deletes {$a}0 at its owner, whose replica does not hear of that.
func withLaggingReplica(t *testing.T, onlyCurrent bool, test func(*freezer)) {
	withReplicas(t, 1, Options{ReplicaReads: true, FailFast: FailAfterPause, LaggingReplicas: !onlyCurrent}, func(f *freezer) {
		f.want("SET {$a}0 old", "OK")
		<-time.After(untilCopied)

		f.sim.Net.Block("a", "b", true)
		f.sim.Net.Block("a", "c", true)
		check(f.t, f.sim.Do("a", "DEL", f.keys.Replace("{$a}0")).Err())
		<-time.After(untilCopied)
		f.want("GET $a", "A")

		test(f)
	})
}

func TestReplicaThatWasBehindBeforeAPauseLeavesTheReadToItsOwner(t *testing.T) {
	const pause = 800 * time.Millisecond

	withLaggingReplica(t, true, func(f *freezer) {
		f.sim.Net.Pause("a", true)
		time.AfterFunc(pause, func() { f.sim.Net.Pause("a", false) })
		f.wantAfter(pause, "GET {$a}0", "nil")
	})
}

func TestReplicaThatWasBehindDoesNotAnswerAfterATimeout(t *testing.T) {
	withLaggingReplica(t, true, func(f *freezer) {
		f.sim.Net.Pause("a", true)
		f.wantAfter(time.Second, "GET {$a}0", failedReply)
		f.wantAfter(0, "GET {$a}0", hungReply)
	})
}

// atEachMoment runs a test at several moments between two heartbeats.
func atEachMoment(t *testing.T, test func(*freezer)) {
	for moment := 10 * time.Millisecond; moment < time.Second; moment += 140 * time.Millisecond {
		withReplicas(t, 1, Options{ReplicaReads: true, FailFast: FailAfterPause}, func(f *freezer) {
			f.want("SET {$a}0 old", "OK")
			<-time.After(untilCopied + moment)

			test(f)
		})
	}
}

func TestCurrentReplicaHidesNoChangeFromASecondBeforeThePause(t *testing.T) {
	const pause = 800 * time.Millisecond

	atEachMoment(t, func(f *freezer) {
		f.sim.Net.Block("a", "b", true)
		f.sim.Net.Block("a", "c", true)
		check(f.t, f.sim.Do("a", "DEL", f.keys.Replace("{$a}0")).Err())
		<-time.After(time.Second + 10*time.Millisecond)
		f.want("GET $a", "A")

		f.sim.Net.Pause("a", true)
		time.AfterFunc(pause, func() { f.sim.Net.Pause("a", false) })
		f.wantAfter(pause, "GET {$a}0", "nil")
	})
}

func TestCurrentReplicaAnswersWheneverItsOwnerStops(t *testing.T) {
	atEachMoment(t, func(f *freezer) {
		f.want("GET $a", "A")

		f.sim.Net.Pause("a", true)
		f.wantAfter(untilReplica, "GET $a", "A")
	})
}

func TestReplicaThatIsBehindAnswersForASilentOwnerByDefault(t *testing.T) {
	withLaggingReplica(t, false, func(f *freezer) {
		f.sim.Net.Pause("a", true)
		f.wantAfter(untilReplica, "GET $a", "A")
	})
}

func TestReplicaReadsFailNothingInAShortPause(t *testing.T) {
	const pause = 800 * time.Millisecond

	withReplicaReads(t, 1, func(f *freezer) {
		during := func(commands, replies string) {
			f.t.Helper()
			f.sim.Net.Pause("a", true)
			time.AfterFunc(pause, func() { f.sim.Net.Pause("a", false) })
			f.wantAfter(pause, commands, replies)
			<-time.After(untilCopied)
		}
		during("GET {$a}absent; GET $a", "nil; A")
		during("GET $a; SET $a X; GET $a", "A; OK; X")

		f.sim.Net.Block("proxy", "b", true)
		f.sim.Net.Block("proxy", "c", true)
		during("GET $a", "X")
	})
}

func TestReplicaAnswersUntilTheTakeover(t *testing.T) {
	withReplicaReads(t, 1, func(f *freezer) {
		f.sim.Net.Kill("a")
		<-time.After(time.Millisecond)
		f.wantAfter(0, "GET $a", "A")

		f.sim.Rumours.Bury(f.sim.ID("b"), f.sim.ID("a"))
		f.sim.Rumours.Bury(f.sim.ID("c"), f.sim.ID("a"))
		for range 50 {
			f.wantAfter(0, "GET $a", "A")
			<-time.After(20 * time.Millisecond)
		}
		f.want("DEL $a; GET $a", "1; nil")
	})
}

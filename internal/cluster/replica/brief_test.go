package replica

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// args sends a Batch over the wire.
func (s *streamTest) args(b *Batch) (args [][]byte) {
	var parser resp.ReplyParser
	v, _, err := parser.Next(bytes.Clone(b.Command(nodeID(0), s.owner.Boot)), nil)
	if err != nil {
		s.tb.Error(err)
	}
	for _, e := range v.Elems {
		args = append(args, e.Str)
	}
	return args
}

// reply takes a Batch as a node does: on the loop if it can. In every third one, a script begins
// after the first record.
func (s *streamTest) reply(b *Batch) []byte {
	var w resp.Writer
	args, records := s.args(b), 0
	script := func() bool {
		records++
		return b.Number%3 == 0 && records > 1
	}
	if !s.receiver.ServeBrief(s.owner.ID, args, &w, script) {
		s.receiver.Serve(s.owner.ID, args, &w)
	}
	return w.Buf
}

func (s *streamTest) serve(b *Batch) (Ack, error) {
	var parser resp.ReplyParser
	v, _, err := parser.Next(s.reply(b), nil)
	if err != nil {
		return Ack{}, err
	}
	return ParseAnswer(v)
}

func TestALoopStoresOnlyBriefBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		opening := &Batch{Stream: 1, Number: 1}
		opening.add(recordBegin, 5, rankFirst, s.beginning(5))
		if _, err := s.receiver.Receive(s.owner, opening); err != nil {
			t.Fatal(err)
		}
		script := false
		stores := func(change func(b *Batch)) bool {
			b := new(Batch).reset(0)
			b.Stream = 1
			b.Number = 2
			b.ShardMask = 15
			b.add(recordPut, 5, 0, []byte("k"), []byte("v"))
			change(b)
			var w resp.Writer
			done := s.receiver.ServeBrief(s.owner.ID, s.args(b), &w, func() bool { return script })
			if done != (len(w.Buf) > 0) {
				t.Errorf("done is %v, and the answer %q", done, w.Buf)
			}
			return done
		}
		for name, change := range map[string]func(b *Batch){
			"a gap":            func(b *Batch) { b.Number++ },
			"another stream":   func(b *Batch) { b.Stream++ },
			"a heartbeat":      func(b *Batch) { b.buffer = b.buffer[:b.start] },
			"no value":         func(b *Batch) { b.buffer = b.buffer[:len(b.buffer)-1] },
			"a beginning":      func(b *Batch) { b.add(recordBegin, 6, rankFirst, s.beginning(6)) },
			"a flush":          func(b *Batch) { b.add(recordClear, 5, 0, dbkey.Whole(1)) },
			"an open shard":    func(b *Batch) { b.add(recordOpen, 5, 0) },
			"a slot not taken": func(b *Batch) { b.add(recordDelete, 6, 0, []byte("k")) },
			"many bytes":       func(b *Batch) { b.add(recordPut, 5, 0, []byte("l"), make([]byte, briefBytes)) },
			"many keys": func(b *Batch) {
				for i := range briefRecords {
					b.add(recordDelete, 5, 0, []byte{'d', byte(i)})
				}
			},
		} {
			if stores(change) {
				t.Errorf("it took a Batch with %s", name)
			}
		}
		plain := func(*Batch) {}
		writing := s.run.Copies().Lock(s.owner)
		if stores(plain) {
			t.Error("it took a Batch while the copies were locked")
		}
		writing.Unlock()
		for _, script = range []bool{true, false} {
			if stores(plain) == script {
				t.Errorf("with a script: %v, stored: %v", script, script)
			}
		}
		if got := content(s.to); len(got) != 1 || s.receiver.Figures().Stored != 1 {
			t.Errorf("copies %v, figures %+v", got, s.receiver.Figures())
		}
	})
}

// A node stores copies in the engine whose changes it sends.
func TestStoringACopyWokeTheSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.from.SetServing(7, false)
		s.from.SetReplica(7, true)
		s.plan()
		s.wait(1)
		tx := s.from.LockAny(7)
		err := tx.SetReplica([]byte("k"), 0, []byte("v"), 0)
		tx.Unlock()
		if err != nil || s.streams.gathering.Load() {
			t.Errorf("a follower has the change, or: %v", err)
		}
	})
}

func TestHeartbeatsOnTheHalfSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{OnTheHalfSecond: true})
		defer s.close()
		var beats []string
		s.setFault(func(b *Batch) (before, after error) {
			if b.Len() == 0 {
				beats = append(beats, time.Now().Format("5.0"))
			}
			return nil, nil
		})
		<-time.After(700 * time.Millisecond)
		s.plan()
		<-time.After(3 * time.Second)
		synctest.Wait()
		if got := strings.NewReplacer(".4", ".5").Replace(strings.Join(beats, " ")); got != "1.5 2.5 3.5" { // a millisecond early is on time
			t.Errorf("heartbeats at %s", got)
		}
	})
}

package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// messageKinds maps the first word of a message to the kind of its topic.
var messageKinds = map[string]command.ID{"message": command.Subscribe, "pmessage": command.PSubscribe, "smessage": command.SSubscribe}

// confirmedKinds does the same for the replies to subscriptions.
var confirmedKinds = map[string]command.ID{"subscribe": command.Subscribe, "psubscribe": command.PSubscribe, "ssubscribe": command.SSubscribe}

var errStalled = errors.New("no answer to PING")

// feedState is how far a feed has come. It only rises.
type feedState uint8

const (
	dialing   feedState = iota
	connected           // no round has seen that yet
	held                // it has its subscriptions, but its node sends no messages yet
	live
)

// feed is a connection in subscribe mode. An own feed gets only what is published at its node: see package
// msgfeed. A plain one is an ordinary subscriber, as of Redis.
//
// subscriber.mu guards it, but for reads.
type feed struct {
	addr  string
	retry bool // the last attempt at this address has failed, so nobody waits for this one
	state feedState
	stop  context.CancelCauseFunc
	fault error // not nil once its reader has ended

	members []msgfeed.Member // as its node knows them, itself first; nil for a plain feed
	replays bool             // it begins with what its node has published so far
	missed  bool             // the node no longer had all of that
	last    msgfeed.Kind     // the notice with which its node has ended it
	turn    int64            // not 0 while its reader waits; see awaitTurn

	topics  map[topic]bool
	leaving map[string]int  // shard channels, by how many of the node's sunsubscribe are mere replies
	lost    map[uint16]bool // slots whose shard channels the node has given up or refused

	refused   map[topic]string // those of topics that the node does not have, with its error
	retriedAt time.Time
	recount   map[topic]bool // whose number of subscribers the node has yet to be told

	asked []topic // subscriptions that no PING follows yet
	out   []byte
	flush await.Signal

	// Every write ends with a PING, whose answer says that the node has executed it.
	pings    []ping // the unanswered ones
	answered uint64
	changed  bool   // out has subscriptions that no PING follows yet
	stopsAt  uint64 // the PING after which it no longer carries what another feed will

	reads   atomic.Uint64
	counted uint64    // reads at heardAt
	heardAt time.Time // or when the dial began
}

// ping is one that waits for its answer.
type ping struct {
	sent    time.Time
	changes bool    // subscriptions precede it
	round   uint64  // of those; 0 for the first ones of the feed, which all clients count on
	asked   []topic // the subscriptions among those
	late    []topic // clients were told that these stand, without waiting for it
}

func (f *feed) isOwn() bool { return f.members != nil }

func (f *feed) process() msgfeed.Process { return f.members[0].Process }

// send queues a command that changes what the feed gets.
func (f *feed) send(args ...string) {
	f.out = resp.AppendCommandStrings(f.out, args...)
	f.changed = true
}

// subscribe begins or ends a subscription.
func (f *feed) subscribe(t topic, on bool) {
	verb := command.ByID(t.kind).Name
	if on {
		f.topics[t] = true
		f.asked = append(f.asked, t)
		f.send(verb, t.name)
		return
	}

	delete(f.topics, t)
	delete(f.refused, t)
	f.send(strings.TrimSuffix(verb, "subscribe")+"unsubscribe", t.name)
	if t.kind == command.SSubscribe {
		f.leaving[t.name]++
	}
}

// ping has what is queued written, and returns the value that answered has when the node has executed it.
func (f *feed) ping(round uint64) uint64 {
	f.out = resp.AppendCommandStrings(f.out, "PING")
	f.pings = append(f.pings, ping{sent: time.Now(), changes: f.changed, round: round, asked: f.asked})
	f.changed = false
	f.asked = nil
	f.flush.Notify()

	return f.answered + uint64(len(f.pings))
}

// silence returns for how long the node has owed an answer and sent nothing at all. A feed that is
// far behind is not silent, and neither is one that is not being read.
func (f *feed) silence(now time.Time) time.Duration {
	if reads := f.reads.Load(); reads != f.counted || f.turn != 0 {
		f.counted = reads
		f.heardAt = now
	}

	switch {
	case f.state < held:
		return now.Sub(f.heardAt)
	case len(f.pings) == 0:
		return 0
	}
	return min(now.Sub(f.heardAt), now.Sub(f.pings[0].sent))
}

// open begins to dial. mu is held.
func (s *subscriber) open(addr string, retry bool) *feed {
	ctx, stop := context.WithCancelCause(s.u.p.ctx)
	f := &feed{addr: addr, retry: retry, stop: stop, heardAt: time.Now(), flush: await.NewSignal(),
		topics: map[topic]bool{}, leaving: map[string]int{}, lost: map[uint16]bool{}, refused: map[topic]string{}, recount: map[topic]bool{}}
	s.feeds[addr] = f

	s.u.p.wg.Go(func() { // ends with the connection
		stop(s.serve(ctx, f))
		s.update(func() { f.fault = context.Cause(ctx) })
	})
	return f
}

// update changes a feed from one of its goroutines.
func (s *subscriber) update(change func()) {
	s.mu.Lock()
	change()
	s.mu.Unlock()

	s.wake.Notify()
	s.progress.Notify()
}

// serve returns why the feed has ended.
func (s *subscriber) serve(ctx context.Context, f *feed) error {
	proto := 2
	if sh := s.u.shape.Load(); sh.native && sh.cluster && sh.resp3 {
		proto = 3
	}

	x, err := respclient.DialExclusive(ctx, f.addr, s.u.connOptions(nil, proto))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { x.Close() })

	var members []msgfeed.Member
	if proto == 3 {
		if members, err = askForOwnFeed(x, !s.u.p.o.CountOwnOnly); err != nil {
			return err
		}
	}
	s.update(func() {
		f.members = members
		f.state = connected
	})

	s.u.p.wg.Go(func() { s.write(ctx, f, x) }) // ends with ctx
	return s.read(ctx, f, x)
}

// askForOwnFeed returns the members, or nil from a node that ignores the wish or may not grant it.
func askForOwnFeed(x *respclient.Exclusive, tellsCounts bool) (members []msgfeed.Member, err error) {
	words := []string{"CLIENT", "CAPA", msgfeed.Open}
	if tellsCounts {
		words = append(words, msgfeed.Weighed)
	}

	req := resp.AppendCommandStrings(nil, words...)
	if _, err := x.Do(resp.AppendCommandStrings(req, "PING"), 0, time.Now().Add(minStall)); err != nil {
		return nil, err
	}

	for {
		reply, err := x.Next()
		if err != nil {
			return nil, err
		}

		notice, isNotice := msgfeed.Decode(decode(reply))
		if !isNotice {
			return members, x.SetDeadline(time.Time{})
		}
		if notice.Kind == msgfeed.Members {
			members = notice.Members
		}
	}
}

// write leaves errors to the reader, which may still have the feed's last messages to pass on.
func (s *subscriber) write(ctx context.Context, f *feed, x *respclient.Exclusive) {
	for await.Receive(ctx, f.flush) {
		s.mu.Lock()
		out := f.out
		f.out = nil
		s.mu.Unlock()

		_, _ = x.Write(out)
	}
}

// read passes messages on until the connection ends.
func (s *subscriber) read(ctx context.Context, f *feed, x *respclient.Exclusive) error {
	var parser resp.ReplyParser
	var answered answers
	srv := s.u.p.srv

	for {
		msg, err := x.Next()
		if err != nil {
			return err
		}
		v, _, err := parser.Next(msg, nil)
		if err != nil {
			return err
		}
		f.reads.Add(1)

		if kind := messageKinds[string(elem(v, 0).Str)]; kind != command.None {
			// An array and a push differ in this byte alone, so the message need not be encoded again.
			msg[0] = '>'
			srv.Forward(kind, elem(v, 1).Str, msg)
			continue
		}

		switch notice, isNotice := msgfeed.Decode(v); {
		case !isNotice:
			s.noteReply(f, v, &answered)
		case notice.Kind == msgfeed.Turn:
			s.awaitTurn(ctx, f, notice.At)
		case notice.Kind == msgfeed.Members:
			s.update(func() {
				f.members = notice.Members
				s.coverage.changed = true
			})
		case notice.Kind == msgfeed.Missed:
			s.update(func() { f.missed = true })
		case notice.Kind == msgfeed.HandedOver, notice.Kind == msgfeed.Stopped:
			s.update(func() { f.last = notice.Kind })
			return fmt.Errorf("the node has %s", notice.Kind)
		}
	}
}

// noteReply looks at what is neither a message nor a notice.
func (s *subscriber) noteReply(f *feed, v resp.Value, a *answers) {
	word := string(elem(v, 0).Str)

	switch {
	case word == "pong", v.Kind == resp.SimpleString && v.Text() == "PONG", bytes.Contains(v.Str, []byte("'ping'")):
		s.update(func() { s.notePong(f, a) })
		*a = answers{}
	case confirmedKinds[word] != command.None:
		a.confirmed = append(a.confirmed, topic{confirmedKinds[word], elem(v, 1).Text()})
	case word == "sunsubscribe":
		s.update(func() { f.noteLeft(elem(v, 1).Text()) })
	case bytes.HasPrefix(v.Str, []byte("MOVED ")):
		digits, _, _ := bytes.Cut(v.Str[len("MOVED "):], []byte(" "))
		slot, _ := resp.ParseInt(digits)
		s.update(func() { f.lost[uint16(slot)] = true })
		a.redirected = true
	case bytes.HasPrefix(v.Str, []byte("CLUSTERDOWN")):
		s.update(func() { f.lost[allSlots] = true })
		a.redirected = true
	case isError(v):
		a.refusal = v.Text()
	}
}

// allSlots stands for them in feed.lost.
const allSlots = ring.Slots

func (f *feed) noteLeft(name string) {
	switch f.leaving[name] {
	case 0:
		f.lost[ring.SlotString(name)] = true
	case 1:
		delete(f.leaving, name)
	default:
		f.leaving[name]--
	}
}

// notePong is called with mu held.
func (s *subscriber) notePong(f *feed, a *answers) {
	if len(f.pings) == 0 {
		return
	}

	s.noteAnswers(f, f.pings[0].asked, a)
	for _, t := range f.pings[0].late {
		s.noteGap(t, f.addr+" has taken a subscription late")
	}
	f.pings = f.pings[1:]
	f.answered++
}

// awaitTurn keeps each publisher's order when it moves to this feed's node. Its earlier messages were
// confirmed before the notice was sent, so they precede the answer to a PING that goes to their node now.
func (s *subscriber) awaitTurn(ctx context.Context, f *feed, at int64) {
	s.update(func() { f.turn = max(at, 1) })
	defer s.update(func() { f.turn = 0 })

	needs := map[*feed]uint64{}
	for {
		changed := s.progress.Changed()
		if s.othersCaughtUp(f, needs) || !await.Within(ctx, resubscribeEvery, changed) {
			return
		}
	}
}

// othersCaughtUp sends the PINGs that are not in needs yet.
func (s *subscriber) othersCaughtUp(f *feed, needs map[*feed]uint64) (done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	done = true
	now := time.Now()
	for _, other := range s.feeds {
		// Of two feeds that wait for each other, the earlier turn goes first.
		later := other.turn > f.turn || (other.turn == f.turn && other.addr >= f.addr)

		switch {
		case later, other.fault != nil, other.silence(now) > s.u.p.nodeWait:
		case other.state < held:
			done = done && other.retry
		case needs[other] == 0:
			needs[other] = other.ping(s.rounds)
			done = false
		default:
			done = done && other.answered >= needs[other]
		}
	}
	return done
}

package proxy

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// maxParts bounds the keys of a command across slots, which holds up its loop while it is split.
	maxParts = 1 << 17
	// keepParts and keepValues bound a split that is used again.
	keepParts, keepValues = 1 << 13, 1 << 20
)

// split is a command across slots. Each key is a call of its own, so it keeps its place in the
// order of its slot and is redirected by itself; the calls for one node leave as one batch.
//
// Grouping the keys by node would make fewer calls, but a group can be redirected in part, and a node
// runs a command only for one slot.
type split struct {
	r        *request
	parts    []part
	requests []byte
	values   []byte // the latest replies of MGET; parts keep the earlier buffers
	size     int    // of all those replies
	left     int
	done     int64  // keys that succeeded
	sum      int64  // of their replies
	failure  string // the first error
}

type part struct {
	call  respclient.Call
	of    *split
	value []byte // nil for a miss
}

// cutMSetEx returns the keys with their values and the options, or nothing if the count is wrong.
func cutMSetEx(args [][]byte) (pairs, options [][]byte) {
	n, _ := resp.ParseInt(args[1])
	if n < 1 || n > int64(len(args)-2)/2 {
		return nil, nil
	}
	return args[2 : 2+2*n], args[2+2*n:]
}

// isPlainMSetEx reports whether a command is MSETEX with at most a TTL. NX and XX are about all keys at once.
func isPlainMSetEx(cmd *Command) bool {
	if cmd.Spec.ID != command.MSetEx {
		return false
	}

	// Every part repeats the options, so they must be as short as valid ones are.
	tooLong := func(option []byte) bool { return len(option) > len("-9223372036854775808") }
	pairs, options := cutMSetEx(cmd.Args)
	return pairs != nil && len(options) <= 2 && !slices.ContainsFunc(options, tooLong) && wordAt(options, "nx") < 0 && wordAt(options, "xx") < 0
}

func (r *request) split(args [][]byte) {
	step, pipe := r.cmd.Step, r.c.pipe
	keyed := args[1:]
	var options [][]byte
	if r.cmd.ID == command.MSetEx {
		keyed, options = cutMSetEx(args)
		step = 2
	}
	n := len(keyed) / step
	if n > maxParts {
		r.fail(fmt.Sprintf(replycode.TooLarge+" the command has %d keys in several slots, limit %d; send fewer at once", n, maxParts))
		r.complete()
		return
	}
	s, ok := r.c.p.splits.Get().(*split)
	if !ok {
		s = new(split)
	}
	// left counts one part too many, so that parts which end at once cannot finish the split within this
	// loop.
	*s = split{r: r, parts: slices.Grow(s.parts[:0], n)[:n], requests: s.requests[:0], values: s.values[:0], left: n + 1}
	// Each part keeps its piece of the buffer, and with it every buffer that was outgrown.
	const longestHead = len("*2\r\n$6\r\nUNLINK\r\n")
	w := resp.Writer{Buf: slices.Grow(s.requests, (&Command{Args: args}).encodedSize()+n*longestHead)}
	switch r.cmd.ID {
	case command.MGet:
		w.Array(2)
		w.BulkString("GET")
	case command.MSetEx:
		w.Array(2 + step + len(options))
		w.Bulk(args[0])
		w.BulkString("1")
	default:
		w.Array(1 + step)
		w.Bulk(args[0])
	}
	head, read := w.Buf, r.cmd.Flags.Has(command.ReadOnly)
	for i := range s.parts {
		own, start := keyed[i*step:][:step], len(w.Buf)
		w.Raw(head)
		for _, a := range own {
			w.Bulk(a)
		}
		for _, a := range options {
			w.Bulk(a)
		}
		p := &s.parts[i]
		*p = part{of: s}
		if r.c.p.near != nil && r.cmd.ID == command.MGet && !r.call.Impatient && r.nearReply(args[0], own[0]) != nil {
			p.Receive(r.c.loop.value, nil)
			continue
		}
		p.call.Bytes, p.call.To, p.call.Deadline, p.call.Slot, p.call.Read = w.Buf[start:], p, r.call.Deadline, ring.Slot(own[0]), read
		p.call.Tracked, p.call.Preface = r.tracked, r.call.Preface
		p.call.MayLag = r.call.MayLag
		p.call.Sender = r.call.Sender
		if r.expected > 0 {
			p.call.Expected = int32(r.c.p.large.ofKey(command.Get, r.account.db, own[0]))
		}
		pipe.Submit(&p.call)
	}
	s.requests = w.Buf
	s.partEnded()
}

// Receive implements respclient.Receiver.
func (p *part) Receive(reply []byte, err error) {
	s := p.of
	if err == nil && reply[0] == '+' && s.r.waits(&p.call, reply) {
		return
	}
	if err == nil && s.r.cmd.ID == command.MGet {
		s.r.noteSize(command.Get, &p.call, reply)
	}
	if s.r.c.p.near != nil {
		s.r.tellNear(&p.call, len(reply))
	}
	switch mget := s.r.cmd.ID == command.MGet; {
	case mget && (s.failure != "" || err != nil && s.r.c.p.miss.Load()):
	case err != nil:
		if s.failure == "" {
			s.failure = unavailable(err)
		}
	case reply[0] == '-':
		if !mget || !bytes.HasPrefix(reply, []byte("-WRONGTYPE")) { // a miss for MGET
			s.failure = cmp.Or(s.failure, string(reply[1:len(reply)-2]))
		}
	case mget:
		p.keep(reply)
	default:
		n, _ := resp.ParseInt(reply[1 : len(reply)-2])
		s.done, s.sum = s.done+1, s.sum+n
	}
	s.partEnded()
}

// keep stores a value of MGET.
func (p *part) keep(reply []byte) {
	s, c := p.of, p.of.r.c
	switch failure, size := c.refuseToMerge(s.size, len(reply)), s.size+len(reply); {
	case reply[1] == '-': // RESP2's null
	case failure != "":
		s.failure = failure
	default:
		if len(s.values)+len(reply) > cap(s.values) { // a new buffer beside the full one, so that none becomes garbage
			room := max(len(reply), min(2*size, keepValues/2))
			if size > keepValues {
				c.p.srv.MakeRoom(c.loop.merging + room)
			}
			s.values = make([]byte, 0, room)
		}
		s.values = append(s.values, reply...)
		p.value, s.size = s.values[len(s.values)-len(reply):], size
		c.loop.merging += len(reply)
	}
}

// refuseToMerge returns the error for a request that holds some bytes of replies and may not have more, or "".
func (c *client) refuseToMerge(held, more int) string {
	switch o := &c.p.o.Server; {
	case held+more > o.OutputLimit:
		return fmt.Sprintf(replycode.TooLarge+" the reply is above %d bytes, the output-limit; ask for fewer keys", o.OutputLimit)
	case held+more > 16<<10 && int64(c.loop.merging-held)*int64(o.Loops) > o.BufferLimit:
		return fmt.Sprintf(replycode.Busy+" unfinished replies have used up buffer-limit, %d bytes; retry later or ask for less", o.BufferLimit)
	}
	return ""
}

func (s *split) partEnded() {
	s.left--
	if s.left > 0 {
		return
	}
	r := s.r
	r.reply.Buf, r.call.Written = s.merge(r.writer()), s.parts[0].call.Written
	r.c.loop.merging -= s.size
	s.r = nil
	if len(s.parts) <= keepParts && max(s.size, cap(s.values))+cap(s.requests) <= keepValues {
		r.c.p.splits.Put(s)
	}
	r.complete()
}

func (s *split) merge(w resp.Writer) []byte {
	switch id := s.r.cmd.ID; {
	// MSET across slots is not atomic, and the client has to know that.
	case s.failure != "" && (id == command.MSet || id == command.MSetEx):
		w.Error(fmt.Sprintf("%s; %d of %d keys were stored", s.failure, s.done, len(s.parts)))
	case s.failure != "":
		w.Error(s.failure)
	case id == command.MSet:
		w.Simple("OK")
	case id == command.MSetEx:
		w.Int(1)
	case id != command.MGet:
		w.Int(s.sum)
	default:
		w.Buf = s.r.c.p.srv.ReplyBuffer(w.Buf, s.size+len("$-1\r\n")*len(s.parts)+resp.BulkOverhead)
		w.Array(len(s.parts))
		for i := range s.parts {
			if p := &s.parts[i]; p.value != nil {
				w.Raw(p.value)
			} else {
				w.Null()
			}
		}
	}
	return w.Buf
}

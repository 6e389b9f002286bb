package proxy

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// This file is the proxy's part in reading ahead, which transport/server/ahead.go explains.

// readsAhead are the reads of a client that may have to be repeated. The lock of its loop guards them.
type readsAhead struct {
	inFlight int            // those that are put off included
	putOff   map[uint16]int // by slot
	sawLarge bool           // one of them had a large reply
}

// isRepeatable reports whether a command is a plain read, whose reply may be dropped and fetched again.
func (c *client) isRepeatable(r *request, cmd *Command, k kind) bool {
	plain := k == forwarded && cmd.Spec.OneKey() && cmd.Spec.Flags.Has(command.ReadOnly)

	// Under the rules that protect the database, a read may wait for a later write of its own client.
	return plain && r.tracker == nil && c.p.o.Plan == nil && !c.p.protect.ruled.Load()
}

// countAhead precedes the call of a request. Once one read is ahead, all behind it are, so that none overtakes it.
func (r *request) countAhead() {
	a := &r.c.ahead
	r.ahead = r.ahead || a.inFlight > 0
	if r.ahead {
		a.inFlight++
	}
}

// putsOff looks at the outcome of a read ahead, and reports whether it is dropped.
func (r *request) putsOff(reply []byte, err error) bool {
	c := r.c
	a := &c.ahead
	a.sawLarge = a.sawLarge || len(reply) > respclient.LargeReply

	// Behind large replies it has used up time that it would have had without reading ahead.
	crowdedOut := err != nil && a.sawLarge
	overtakes := a.putOff[r.call.Slot] > 0

	if (crowdedOut || overtakes || !c.p.srv.KeepsAhead(len(reply))) && !r.repeated && r.reply.PutOff() {
		if a.putOff == nil {
			a.putOff = map[uint16]int{}
		}
		a.putOff[r.call.Slot]++
		r.call.Expected = 0
		if len(reply) > respclient.LargeReply || crowdedOut {
			r.call.Expected = int32(max(len(reply), respclient.LargeReply))
		}

		return true
	}

	r.endAhead()

	return false
}

func (r *request) endAhead() {
	a := &r.c.ahead
	a.inFlight--
	if a.inFlight == 0 {
		*a = readsAhead{}
	}
}

// Repeat implements server.Repeater. All earlier commands of the client have ended, so the read may change its connection.
func (r *request) Repeat(wanted bool) {
	c := r.c
	loop := c.loop
	loop.Lock()
	defer loop.Unlock()

	r.repeated = true
	c.ahead.putOff[r.call.Slot]--
	if !wanted {
		r.endAhead()
		r.fail(replycode.Unavailable + " " + errLeaving.Error())
		r.complete()
		return
	}

	pipe := c.pipe
	if r.call.Expected > 0 {
		pipe = pipe.ForLarge()
	}
	r.call.Deadline = time.Since(c.p.started) + c.p.o.Timeout
	pipe.Submit(&r.call)
	loop.Flush()
}

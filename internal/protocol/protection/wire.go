package protection

import (
	"bytes"
	"strconv"
	"time"
)

// A proxy's clients share its connections, where one waiting reply would hold up all others. So the
// owner only tells it that a read should wait, and the proxy repeats the read until it is answered.

// The words of CLIENT CAPA. Those with "next" are about the following command only.
const (
	CapaPoll        = "poll"
	CapaNoRules     = "norules"
	CapaNextAgain   = "next=again"
	CapaNextLate    = "next=late"
	CapaNextSeen    = "next=seen"
	CapaNextNoRules = "next=norules"
)

// Touch is how GETEX is spelled for memcached's touch, which loads nothing after a miss.
const Touch = "GETex"

// Reading says how a read takes part in the rules.
type Reading uint8

// The readings.
const (
	Waits   Reading = iota + 1 // at the owner
	Polls                      // it is told to wait
	Again                      // it was told to wait, and may be told so again
	Late                       // it has waited, and waits no longer
	Exempt                     // it gets what is there, and is not expected to load
	Rereads                    // like Polls, but its client has just seen the key, so it does not miss early
)

const waitReply = "+RCWAIT "

// Wait is the owner's word that another client is loading a key.
type Wait struct {
	Left     time.Duration // until the load is given up
	Rule     uint32        // stands for the rule's pattern
	HadValue bool          // so the key's row probably exists
	Overdue  time.Duration // until the load has taken half of collapse
}

// Append appends the reply. It is a simple string, which no read returns otherwise.
func (w Wait) Append(dst []byte) []byte {
	dst = strconv.AppendInt(append(dst, waitReply...), w.Left.Milliseconds(), 10)
	dst = strconv.AppendUint(append(dst, ' '), uint64(w.Rule), 10)
	dst = strconv.AppendInt(append(dst, ' '), w.Overdue.Milliseconds(), 10)
	dst = strconv.AppendBool(append(dst, ' '), w.HadValue)
	return append(dst, '\r', '\n')
}

// ParseWait reads the encoded reply to a read. Further words are for later releases.
func ParseWait(reply []byte) (w Wait, ok bool) {
	rest, ok := bytes.CutPrefix(reply, []byte(waitReply))
	if !ok {
		return w, false
	}
	words := bytes.Fields(rest)
	if len(words) >= 2 {
		ms, _ := strconv.ParseUint(string(words[0]), 10, 32)
		rule, _ := strconv.ParseUint(string(words[1]), 10, 32)
		w = Wait{Left: min(time.Duration(ms)*time.Millisecond, MaxCollapse), Rule: uint32(rule)}
	}
	w.Overdue = w.Left
	if len(words) >= 4 {
		ms, _ := strconv.ParseUint(string(words[2]), 10, 32)
		w.Overdue = min(time.Duration(ms)*time.Millisecond, w.Left)
		w.HadValue = string(words[3]) == "true"
	}
	return w, true
}

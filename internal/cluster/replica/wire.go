package replica

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Words of the answer to RC.COPY.
const (
	wordRefused = "REFUSED"
	wordLacked  = "LACKED" // only in the answer to a Batch with parts
	wordHeld    = "HELD"
	wordHeat    = "HEAT"  // first, where earlier releases cannot take it for the slots of HELD
	wordTypes   = "TYPES" // before those too
	wordSeals   = "SEALS" // likewise

	// Each of these has one argument. Earlier releases pass over both.
	wordUnstored = "UNSTORED"
	wordWants    = "WANTS"
	wordReads    = "READS"
	wordKeys     = "KEYS"

	answerOK = "OK " + wordHeat + " " + wordTypes + " " + wordSeals
)

// RC.COPY has commandFields words before its data. None but the heads takes more than fieldBytes.
const commandFields, fieldBytes = 10, 48

// Command encodes a batch of the process with that boot: RC.COPY <ID of the receiver> <boot>
// <stream> <number> <sent> <age> <count> <sum> <heads> [<key> [<value>] ...].
// The result is valid until the next call.
func (b *Batch) Command(to topology.NodeID, boot uint64) []byte {
	size := len(b.Heads) + commandFields*fieldBytes
	for _, data := range b.Data {
		size += len(data) + len("$1048576\r\n\r\n")
	}
	w := resp.Writer{Buf: slices.Grow(b.command[:0], size)}
	w.Array(commandFields + len(b.Data))
	w.BulkString("RC.COPY")
	w.BulkString(to.String())
	var digits [20]byte
	for _, n := range [...]uint64{boot, b.Stream, b.Number, uint64(b.Sent), uint64(b.Age), uint64(b.Count), b.Sum} {
		w.Bulk(strconv.AppendUint(digits[:0], n, 10))
	}
	w.Bulk(b.Heads)
	for _, data := range b.Data {
		w.Bulk(data)
	}
	b.command = w.Buf
	return w.Buf
}

// parseCommand reads what Command writes. The Batch borrows the arguments.
func parseCommand(from topology.NodeID, args [][]byte) (p handoff.Peer, b Batch, ok bool) {
	var nums [7]uint64
	for i := range nums {
		var err error
		if nums[i], err = strconv.ParseUint(string(args[2+i]), 10, 64); err != nil {
			return p, b, false
		}
	}
	return handoff.Peer{ID: from, Boot: nums[0]}, Batch{Stream: nums[1], Number: nums[2], Sent: int64(nums[3]), Age: int64(nums[4]),
		Count: int(nums[5]), Sum: nums[6], Heads: args[9], Data: args[commandFields:]}, true
}

// ServeBrief is Serve for an event loop. If it returns false it has not answered, and Serve has to
// follow. longHold tells whether a shard may be locked for long.
func (v *Receiver) ServeBrief(from topology.NodeID, args [][]byte, w *resp.Writer, longHold func() bool) (done bool) {
	p, b, ok := parseCommand(from, args)
	if !ok {
		return false
	}
	answer, done := v.receiveBrief(p, &b, longHold)
	if done {
		w.Simple(answer.text())
	}
	return done
}

// Serve answers RC.COPY: OK HEAT TYPES SEALS, with REFUSED and slots that this node takes no copies of,
// LACKED and the numbers of parts that it has not stored, or
// HELD and those that it has copies of if the sender thinks of others; RCGAP and a number
// if the batch is not the next one. The other words are fields of Ack.
func (v *Receiver) Serve(from topology.NodeID, args [][]byte, w *resp.Writer) {
	p, b, ok := parseCommand(from, args)
	if !ok {
		w.Error("ERR " + errCopyBatch.Error())
		return
	}
	t, err := v.Receive(p, &b)
	switch gap := (*GapError)(nil); {
	case errors.As(err, &gap):
		w.Error(replycode.Gap + " " + strconv.FormatUint(gap.Want, 10) + " is the next batch")
		return
	case err != nil:
		w.Error("ERR " + err.Error())
		return
	}
	w.Simple(t.text())
}

func (a *Ack) text() string {
	text := answerOK
	if a.Unstored {
		text += " " + wordUnstored + " " + strconv.FormatInt(a.UnstoredAge, 10)
	}
	if len(a.Wants) > 0 {
		text += " " + wordWants + " " + handoff.FormatRanges(a.Wants)
	}
	if a.CopiedReads > 0 {
		text += " " + wordReads + " " + strconv.FormatInt(a.CopiedReads, 10)
	}
	if a.Keys != nil {
		text += fmt.Sprintf(" %s %d/%d", wordKeys, a.Keys.First, a.Keys.All)
	}
	if len(a.Refused) > 0 {
		text += " " + wordRefused + " " + handoff.FormatRanges(a.Refused)
	}
	if len(a.Lacked) > 0 {
		text += " " + wordLacked + " " + handoff.FormatRanges(a.Lacked)
	}
	if a.Differs {
		text += " " + wordHeld + " " + handoff.FormatRanges(a.Held)
	}
	return text
}

// parseMeasure reads the argument of a word that came with feature.KeptCopies.
func (a *Ack) parseMeasure(word, argument string) (err error) {
	number := func(text string) int64 {
		n, fault := strconv.ParseUint(text, 10, 62)
		err = errors.Join(err, fault)
		return int64(n)
	}

	switch word {
	case wordUnstored:
		a.addUnstored(number(argument))
	case wordWants:
		a.Wants, err = handoff.ParseRanges(argument)
	case wordReads:
		a.CopiedReads = number(argument)
	case wordKeys:
		first, all, _ := strings.Cut(argument, "/")
		a.Keys = &KeyCount{First: number(first), All: number(all)}
	}
	return err
}

// ParseAnswer reads what Serve writes.
func ParseAnswer(v resp.Value) (t Ack, err error) {
	if v.Kind != resp.Error && string(v.Str) == answerOK {
		return Ack{Heat: true, Types: true, Seals: true}, nil
	}
	words := strings.Fields(v.Text())
	switch {
	case v.Kind == resp.Error && len(words) > 1 && words[0] == replycode.Gap:
		want, _ := strconv.ParseUint(words[1], 10, 64)
		return t, &GapError{Want: want}
	case v.Kind == resp.Error || len(words) == 0 || words[0] != "OK":
		return t, fmt.Errorf("%w: answer %.60q to RC.COPY", errs.ErrUnavailable, v.Text())
	}
	for i := 1; i < len(words) && err == nil; i++ {
		switch words[i] {
		case wordHeat:
			t.Heat = true
		case wordTypes:
			t.Types = true
		case wordSeals:
			t.Seals = true
		case wordRefused:
			i++
			if i < len(words) {
				t.Refused, err = handoff.ParseRanges(words[i])
			}
		case wordLacked:
			i++
			if i < len(words) {
				t.Lacked, err = handoff.ParseRanges(words[i])
			}
		case wordUnstored, wordWants, wordReads, wordKeys:
			i++
			if i < len(words) {
				err = t.parseMeasure(words[i-1], words[i])
			}
		case wordHeld:
			t.Differs = true
			i++
			if i < len(words) {
				t.Held, err = handoff.ParseRanges(words[i])
			}
		}
	}
	return t, err
}

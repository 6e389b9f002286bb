package handoff

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/topology"
)

// codeNotExported says that a slot is not kept for who asks.
const codeNotExported = "RCNOTCEDED"

// takeBytes bounds what one answer to RC.TAKE carries; the first key is always
// among it.
const takeBytes = 1 << 20

// Giver is the side of a transfer that has the entries.
type Giver struct {
	Transfer *Transfer
	Runner   *Runner
}

// Serve executes what next owners ask of this node.
func (g Giver) Serve(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer) {
	var err error
	switch cmd.ID {
	case command.RCTake:
		err = g.take(from, args, w)
	case command.RCTakeMany:
		err = g.takeMany(from, args, w)
	case command.RCTaken:
		err = g.taken(from, args, w)
	case command.RCHave:
		err = g.have(from, args, w)
	}
	if err != nil {
		w.Error("ERR " + err.Error())
	}
}

// take: RC.TAKE <slot> <boot> <ask> <key> [<key> ...]. The answer has for each key
// null, or value and remaining TTL in ms (0: none), or LATER. The keys stay until
// RC.TAKEMANY has them, so an answer that is lost loses nothing.
func (g Giver) take(from topology.NodeID, args [][]byte, w *resp.Writer) error {
	var slot, boot, ask uint64
	if err := numbers(args[1:], &slot, &boot, &ask); err != nil {
		return err
	}
	keys := args[4:]
	if slot >= MaxSlots || len(keys) > MaxTake {
		return fmt.Errorf("slot %d or %d keys are out of range", slot, len(keys))
	}
	mark, given := len(w.Buf), 0
	w.Array(len(keys))
	by := Export{Peer: Peer{ID: from, Boot: boot}, Ask: ask}
	ok := g.Transfer.Give(uint16(slot), by, keys, func(_ int, e Entry) bool {
		switch {
		case e.Later, e.Found && given > 0 && len(w.Buf)-mark+len(e.Value) > takeBytes:
			w.Simple("LATER")
		case !e.Found:
			w.Null()
		default:
			given++
			w.Array(2)
			w.Bulk(e.Value)
			w.Int(e.TTL)
		}
		return false
	})
	if !ok {
		w.Buf = w.Buf[:mark]
		w.Error(codeNotExported + " slot " + strconv.FormatUint(slot, 10))
	}
	return nil
}

// takeMany: RC.TAKEMANY <boot> <keys> <bytes> <keys of each slot> <slot> <ask> [...] [<number>].
// The answer has for each slot that it came to: slot, keys left (-1: not exported),
// then key, value and TTL in turns.
func (g Giver) takeMany(from topology.NodeID, args [][]byte, w *resp.Writer) error {
	var boot, keys, bytes, each, number uint64
	if err := numbers(args[1:], &boot, &keys, &bytes, &each); err != nil {
		return err
	}
	pairs := args[5:]
	if len(pairs)%2 != 0 {
		if err := numbers(pairs[len(pairs)-1:], &number); err != nil {
			return err
		}
	}
	const most = 1 << 16
	q := Many{Keys: int(min(keys, most)), Bytes: int(min(bytes, takeBytes)), Each: int(min(each, most))}
	for i := 0; i+1 < len(pairs); i += 2 {
		var slot, ask uint64
		if err := numbers(pairs[i:], &slot, &ask); err != nil {
			return err
		}
		if slot >= MaxSlots {
			return fmt.Errorf("slot %d is out of range", slot)
		}
		q.Slots = append(q.Slots, Source{Slot: uint16(slot), Ask: ask})
	}
	by := Peer{ID: from, Boot: boot}
	w.Raw(g.Transfer.once(by, number, func() []byte { return g.batches(by, q) }))
	return nil
}

func (g Giver) batches(by Peer, q Many) []byte {
	body, one := resp.Writer{Proto: 2}, resp.Writer{Proto: 2}
	slots, values := 0, 0
	g.Transfer.GiveMany(by, q,
		func(uint16) { one.Buf, values = one.Buf[:0], 0 },
		func(e Entry) {
			one.Bulk(e.Key)
			one.Bulk(e.Value)
			one.Int(e.TTL)
			values += 3
		},
		func(b Batch) {
			left := int64(b.Left)
			if b.Refused {
				left = -1
			}
			slots++
			body.Array(values + 2)
			body.Int(int64(b.Slot))
			body.Int(left)
			body.Raw(one.Buf)
		})
	one.Buf = one.Buf[:0]
	one.Array(slots)
	return append(one.Buf, body.Buf...)
}

// taken: RC.TAKEN <boot> <ranges>.
func (g Giver) taken(from topology.NodeID, args [][]byte, w *resp.Writer) error {
	var boot uint64
	if err := numbers(args[1:], &boot); err != nil {
		return err
	}
	ranges, err := ParseRanges(string(args[2]))
	if err != nil {
		return err
	}
	g.Runner.Taken(Peer{ID: from, Boot: boot}, ranges)
	w.Simple("OK")
	return nil
}

// have: RC.HAVE <slot> <boot> <ask> <key> [<key> ...].
func (g Giver) have(from topology.NodeID, args [][]byte, w *resp.Writer) error {
	var slot, boot, ask uint64
	if err := numbers(args[1:], &slot, &boot, &ask); err != nil {
		return err
	}
	if slot >= MaxSlots || len(args)-4 > MaxTake {
		return fmt.Errorf("slot %d or %d keys are out of range", slot, len(args)-4)
	}
	if !g.Transfer.Forget(uint16(slot), Export{Peer: Peer{ID: from, Boot: boot}, Ask: ask}, args[4:]) {
		w.Error(codeNotExported + " slot " + strconv.FormatUint(slot, 10))
		return nil
	}
	w.Simple("OK")
	return nil
}

// Remote is a Caller that speaks to Serve.
type Remote struct {
	Boot uint64 // of this process
	// Do sends a command; urgent says that a request waits for the answer.
	Do func(ctx context.Context, to Peer, urgent bool, command []byte) (resp.Value, error)
}

func (r Remote) do(ctx context.Context, urgent bool, to Peer, args ...[]byte) (resp.Value, error) {
	v, err := r.Do(ctx, to, urgent, resp.AppendCommand(nil, args...))
	switch {
	case err != nil || v.Kind != resp.Error:
		return v, err
	case strings.HasPrefix(v.Text(), codeNotExported):
		return v, ErrNotExported
	}
	return v, v.Err()
}

func decimal(v uint64) []byte { return strconv.AppendUint(nil, v, 10) }

// Take implements Caller.
func (r Remote) Take(ctx context.Context, from Peer, slot uint16, ask uint64, keys [][]byte) ([]Entry, error) {
	args := append(make([][]byte, 0, len(keys)+4), []byte("RC.TAKE"), decimal(uint64(slot)), decimal(r.Boot), decimal(ask))
	v, err := r.do(ctx, true, from, append(args, keys...)...)
	if err != nil {
		return nil, err
	}
	out := make([]Entry, len(v.Elems))
	for i, e := range v.Elems {
		switch {
		case e.IsNull():
		case e.Kind == resp.Array && len(e.Elems) == 2:
			out[i] = Entry{Value: e.Elems[0].Str, TTL: e.Elems[1].Int, Found: true}
		default:
			out[i].Later = true
		}
	}
	return out, nil
}

// TakeMany implements Caller.
func (r Remote) TakeMany(ctx context.Context, from Peer, q Many) ([]Batch, error) {
	args := append(make([][]byte, 0, 2*len(q.Slots)+5), []byte("RC.TAKEMANY"), decimal(r.Boot),
		decimal(uint64(q.Keys)), decimal(uint64(q.Bytes)), decimal(uint64(q.Each)))
	for _, s := range q.Slots {
		args = append(args, decimal(uint64(s.Slot)), decimal(s.Ask))
	}
	if q.Number != 0 {
		args = append(args, decimal(q.Number))
	}
	v, err := r.do(ctx, false, from, args...)
	if err != nil {
		return nil, err
	}
	var out []Batch
	for _, e := range v.Elems {
		if len(e.Elems) < 2 || (len(e.Elems)-2)%3 != 0 {
			return out, fmt.Errorf("%w: answer to RC.TAKEMANY", errs.ErrProtocol)
		}
		b := Batch{Slot: uint16(e.Elems[0].Int), Left: int(e.Elems[1].Int), Refused: e.Elems[1].Int < 0}
		for i := 2; i < len(e.Elems); i += 3 {
			b.Entries = append(b.Entries, Entry{Key: e.Elems[i].Str, Value: e.Elems[i+1].Str, TTL: e.Elems[i+2].Int, Found: true})
		}
		out = append(out, b)
	}
	return out, nil
}

// Have implements Caller.
func (r Remote) Have(ctx context.Context, from Peer, slot uint16, ask uint64, keys [][]byte) error {
	args := append(make([][]byte, 0, len(keys)+4), []byte("RC.HAVE"), decimal(uint64(slot)), decimal(r.Boot), decimal(ask))
	_, err := r.do(ctx, false, from, append(args, keys...)...)
	return err
}

// Taken implements Caller.
func (r Remote) Taken(ctx context.Context, from Peer, ranges []Range) error {
	_, err := r.do(ctx, false, from, []byte("RC.TAKEN"), decimal(r.Boot), []byte(FormatRanges(ranges)))
	return err
}

package exec

import (
	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Queue is the commands of a transaction.
type Queue interface {
	// Len is the number of commands.
	Len() int
	// Command returns command i and its arguments, valid until the next call.
	Command(i int) (*command.Command, [][]byte)
	// DB returns the database in which command i runs.
	DB(i int) engine.DB
}

// numberSize is the room planned for the value of a counter.
const numberSize = 64

// ReserveReply makes room in w for the values and elements that a transaction reads. It reports
// false if the transaction was deferred, see resp.Writer.Reserve. tx may be nil.
func ReserveReply(eng *engine.Engine, tx *engine.Txn, q Queue, w *resp.Writer) bool {
	size := 0
	if tx != nil && sumReads(tx, q, func(keys [][]byte) int { return len(keys) }) > resp.LargeReply/eng.MaxValue() {
		size = sumReads(tx, q, func(keys [][]byte) int { return valuesSize(tx, keys) }) + q.Len()*resp.BulkOverhead
	}
	if w.Limit > 0 && size > w.Limit {
		size = 0 // it is executed without its reply
	}
	if tx != nil {
		size += roomForCollections(eng, tx, q, w)
	}
	return w.Reserve(len(w.Buf), size)
}

// sumReads adds up what measure says about the keys whose values are answered.
func sumReads(tx *engine.Txn, q Queue, measure func(keys [][]byte) int) (sum int) {
	for i := range q.Len() {
		tx.Select(q.DB(i))
		switch cmd, args := q.Command(i); {
		case cmd.ID.Is(command.ReturnsWhole) && !cmd.OneKey():
			sum += measure(args[1:])
		case cmd.ID.Is(command.ReturnsWhole):
			sum += measure(args[1:2])
		}
	}
	return sum
}

// Claim sets aside the memory that the writes of a transaction can take, so that
// it does not run out half way. If there is not enough it answers EXECABORT and
// reports false. Of a script it knows only the arguments.
func Claim(eng *engine.Engine, tx *engine.Txn, q Queue, w *resp.Writer) bool {
	if tx == nil || !tx.MayRefuse() {
		return true
	}
	var need engine.Need
	planned := map[uint64]int{} // the longest value so far, by the hash of its key
	again := 0                  // the largest entry that is written more than once
	length := func(key []byte) int {
		n, _ := tx.Size(key)
		return max(n, planned[xxh3.HashSeed(key, uint64(tx.DB()))])
	}
	for i := range q.Len() {
		cmd, args := q.Command(i)
		tx.Select(q.DB(i))
		written, _, elsewhere := cmd.Destination(args)
		if !elsewhere {
			written = q.DB(i)
		}
		eachWrite(cmd, args, length, func(key []byte, size int) {
			h := xxh3.HashSeed(key, uint64(written))
			switch {
			case collectionHandlers[cmd.ID] != nil, cmd.ID == command.Restore:
			case (makesBitmaps(cmd.ID) || cmd.ID == command.Copy) && size <= maxBitmap(eng):
			default:
				size = min(size, eng.MaxValue())
			}
			was, known := planned[h]
			planned[h] = max(was, size)
			if bytes, paged := pagedNeed(eng, tx, cmd.ID, key, was, size); paged {
				tx.Plan(&need, len(key)+bytes)
				return
			}
			if !known {
				tx.Plan(&need, len(key)+size)
				return
			}
			again = max(again, len(key)+size)
			if size > was {
				tx.Plan(&need, size-was)
			}
		})
	}
	if again > 0 {
		tx.Plan(&need, again) // old and new exist side by side for a moment
	}
	if tx.Claim(&need) != nil && !claimForDeadlines(eng, tx, q, &need) {
		for i := range q.Len() {
			cmd, args := q.Command(i)
			tx.Select(q.DB(i))
			noteNoMemory(tx, cmd, args)
		}
		w.Error("EXECABORT Transaction discarded because of: " + errNoMemory)
		return false
	}
	return true
}

// claimPairs is Claim for the keys and values of one command.
func (c *Call) claimPairs(pairs [][]byte) bool {
	if len(pairs) == 2 || !c.Tx.MayRefuse() {
		return true
	}
	var need engine.Need
	for i := 0; i < len(pairs); i += 2 {
		c.Tx.Plan(&need, len(pairs[i])+len(pairs[i+1]))
	}
	if c.Tx.Claim(&need) != nil {
		noteNoMemory(c.Tx, c.Cmd, c.Args)
		c.W.Error(errNoMemory)
		return false
	}
	return true
}

// noteNoMemory tells the departure log of the keys that a refused command would have written.
func noteNoMemory(tx *engine.Txn, cmd *command.Command, args [][]byte) {
	if !cmd.ID.Is(command.Script) {
		eachWrite(cmd, args, func([]byte) int { return 0 }, func(key []byte, _ int) { tx.Rejected(key, engine.CauseNoMemory) })
	}
}

// eachWrite calls write for every entry that a command may store, with an upper
// bound of its value's size. length gives that bound for a key as it is before.
func eachWrite(cmd *command.Command, args [][]byte, length func(key []byte) int, write func(key []byte, size int)) {
	if cmd.ID.Is(command.ChangesTTL) {
		if size := length(args[1]); size > 0 { // an entry that gains or loses a deadline is stored anew
			write(args[1], size)
		}
		return
	}

	switch cmd.ID {
	case command.Set, command.SetNX, command.GetSet:
		write(args[1], len(args[2]))
	case command.SetEx, command.PSetEx, command.Restore:
		write(args[1], len(args[3]))
	case command.MSet, command.MSetNX, command.MSetEx:
		var room [32]int
		for _, k := range cmd.AppendKeys(room[:0], args) {
			write(args[k], len(args[min(k+1, len(args)-1)]))
		}
	case command.Incr, command.Decr, command.IncrBy, command.DecrBy, command.IncrByFloat, command.IncrEx:
		write(args[1], numberSize)
	case command.Append:
		write(args[1], length(args[1])+len(args[2]))
	case command.SetRange:
		write(args[1], max(length(args[1]), offsetOf(args[2], 1)+len(args[3])))
	case command.SetBit:
		write(args[1], max(length(args[1]), offsetOf(args[2], 8)+1))
	case command.BitField:
		write(args[1], max(length(args[1]), fieldsEnd(args)))
	case command.BitOp:
		size := 0
		for _, key := range args[3:] {
			size = max(size, length(key))
		}
		write(args[2], size)
	case command.Copy, command.Rename, command.RenameNX:
		write(args[2], length(args[1]))
	case command.Move:
		write(args[1], length(args[1]))
	case command.Eval, command.EvalSHA:
		for _, arg := range args[3:] {
			write(arg, numberSize)
		}
	default:
		if collectionHandlers[cmd.ID] != nil && cmd.Flags.Has(command.Write) {
			eachCollectionWrite(cmd, args, length, write)
		}
	}
}

// offsetOf reads an offset of which perByte make a byte, in bytes; 0 if it is none.
func offsetOf(arg []byte, perByte int64) int {
	n, _ := resp.ParseInt(arg)
	return int(min(max(n, 0)/perByte, protoMaxBulkLen))
}

// fieldsEnd bounds the bytes that the writes of a BITFIELD reach.
func fieldsEnd(args [][]byte) (end int) {
	const widest = 8
	for i := 2; i+2 < len(args); i++ {
		switch at := args[i+2]; {
		case !is(args[i], "SET") && !is(args[i], "INCRBY"):
		case len(at) > 0 && at[0] == '#':
			end = max(end, (min(offsetOf(at[1:], 1), protoMaxBulkLen/widest)+1)*widest)
		default:
			end = max(end, offsetOf(at, 8)+widest+1)
		}
	}
	return end
}

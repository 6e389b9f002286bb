package exec

import (
	"math/rand/v2"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// While a slot is imported, a key that is absent here may still be at its previous owner. Nothing tells beforehand
// which keys a script will use, and it cannot wait for one, since it holds the slot. So it runs in attempts. An attempt
// that meets such a key goes on as if the key were absent, only to learn which others it lacks. Then it is undone.
// The caller fetches them all without the lock, and begins the next attempt.

const (
	// maxLackingBytes bounds the names that one attempt collects. The next one finds the rest.
	maxLackingBytes = 4 << 20
	// lackingOverhead is what a name takes beside its bytes.
	lackingOverhead = 64
	// freshAttempts is how many attempts read the clock anew; see Attempts.
	freshAttempts = 2
	// maxTimes bounds the replies to TIME that are kept.
	maxTimes = 1024
	// dryRunMillis ends a dry run, as the server ends the scripts of a transaction.
	dryRunMillis = 5000
)

const errKeysElsewhere = "ERR the script needs a key that is still at the previous owner of its slot, and cannot wait for it."

// AppendLacking appends the names (package dbkey) of a command's keys that may still be at the previous
// owner of the slot that is held. They may be the command's own bytes. It selects db.
func AppendLacking(dst [][]byte, tx *engine.Txn, db engine.DB, cmd *command.Command, args [][]byte) [][]byte {
	if cmd.Overwrites(args) {
		return dst
	}

	if other, key, ok := cmd.Destination(args); ok && other != db {
		tx.Select(other)
		if tx.Untouched(key) {
			dst = append(dst, dbkey.Name(other, key))
		}
	}

	tx.Select(db)
	var room [32]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		if tx.Untouched(args[k]) {
			dst = append(dst, dbkey.Name(db, args[k]))
		}
	}

	return dst
}

// Attempts is what the attempts at one script, or at the scripts of one transaction, have in common.
//
// A script that names its keys by chance or by the clock would lack another key each time, and never end. So all
// attempts draw the same random numbers. TIME is read anew by the second, which is the last for most scripts.
// Any later attempt is told the times of the second.
type Attempts struct {
	begun int

	seed   uint64
	source rand.PCG
	random *rand.Rand // draws from source

	times []int64 // the replies to TIME, in ms
	told  int     // how many of them this attempt has had

	lacking      map[string]struct{} // names, of this attempt
	lackingBytes int
	halted       bool // this attempt could not be undone, or collect more, if it went on

	transaction bool         // DryRun begins the attempts, and not each script
	dryRun      *engine.Undo // of all commands, during one
}

// NewAttempts precedes the first attempt.
func NewAttempts() *Attempts {
	a := &Attempts{seed: rand.Uint64()}
	a.random = rand.New(&a.source)

	return a
}

func (a *Attempts) begin() {
	a.begun++
	if a.begun <= freshAttempts {
		a.times = a.times[:0]
	}

	a.rewind()
}

func (a *Attempts) rewind() {
	a.source.Seed(a.seed, 0)
	a.told = 0
}

// end returns the names that the attempt has lacked.
func (a *Attempts) end() (lacking [][]byte) {
	for name := range a.lacking {
		lacking = append(lacking, []byte(name))
	}

	a.lacking = nil
	a.lackingBytes = 0
	a.halted = false

	return lacking
}

// willBeUndone tells whether nothing of the present attempt will count. a may be nil.
func (a *Attempts) willBeUndone() bool { return a != nil && (a.lacking != nil || a.dryRun != nil) }

// dice returns what commands draw random elements with. a may be nil, and so is the result then.
func (a *Attempts) dice() *rand.Rand {
	if a == nil {
		return nil
	}

	return a.random
}

// time returns the reply to a script's TIME. a may be nil.
func (a *Attempts) time(now int64) int64 {
	if a == nil || a.told == maxTimes {
		return now
	}

	if a.told == len(a.times) {
		a.times = append(a.times, now)
	}
	a.told++

	return a.times[a.told-1]
}

// IsAttempt tells whether the script may yet be undone and run again. Whatever else it does must wait for its end then,
// and be left out if WillBeUndone says so.
func (r *Script) IsAttempt() bool { return r.inner.Attempts != nil }

// WillBeUndone tells whether the script has only run to find the keys that it lacks.
func (r *Script) WillBeUndone() bool { return r.inner.Attempts.willBeUndone() }

// Seed returns what an attempt's own generator of random numbers must begin with.
func (r *Script) Seed() uint64 { return r.inner.Attempts.random.Uint64() }

// attempt runs the script of c, whose reply starts at mark. It returns false if the run counts, and is to be concluded
// like any other.
func (r *Script) attempt(c *Call, mark int) (discarded bool) {
	a := c.Attempts
	if a.dryRun != nil {
		r.undo = a.dryRun
		c.Scripts.Run(r)
		return true
	}

	if !a.transaction {
		a.begin()
	}
	hits, misses := c.Tx.Counted()
	r.begin()
	r.undo.HoldOperations() // a miss would be told at once

	c.Scripts.Run(r)

	lacking := a.end()
	if lacking == nil || r.Killed() {
		return false
	}
	if r.takeBack(c, mark, hits, misses, errKeysElsewhere) {
		c.Lacking = lacking
	}

	return true
}

// noteLacking precedes a command of an attempt, and reports whether that may go on.
func (r *Script) noteLacking(c *Call) bool {
	a := c.Attempts
	var room [8][]byte
	names := AppendLacking(room[:0], c.Tx, c.DB, c.Cmd, c.Args)

	// It is too late to wait. A deletion holds without its key, and only its count may be too low.
	if r.undo.Abandoned() && c.Cmd.ID.Is(command.Deletes) {
		return true
	}

	for _, name := range names {
		if a.lacking == nil {
			a.lacking = map[string]struct{}{}
			r.undo.Keep()
		}
		if _, known := a.lacking[string(name)]; !known {
			a.lacking[string(name)] = struct{}{}
			a.lackingBytes += len(name) + lackingOverhead

			// The change log takes a miss of a writer for an attempted change, unless the undo log holds it back.
			// If that has no room, a merge removes a key that it could have kept, which is safe.
			_ = r.undo.Save(c.Tx.SelectName(name))
			c.Tx.Select(c.DB)
		}
	}

	a.halted = a.lackingBytes > maxLackingBytes || (a.lacking != nil && r.undo.Abandoned())

	return !a.halted
}

// DryRun finds the keys that the scripts of a transaction lack, and leaves them in c.Lacking. A transaction cannot stop
// half way, and not all of its commands can be undone. So its writes and scripts are run beforehand, and always undone.
// If nothing was lacking, the caller executes it within the same hold and with the same Attempts.
//
// c has all but the command and the writer. Its Guard must leave no trace. DryRun returns false if some writes could not
// be undone; then it has answered in w.
func DryRun(c *Call, q Queue, w *resp.Writer) (undone bool) {
	a := c.Attempts
	a.transaction = true
	a.begin()
	a.dryRun = c.Eng.NewUndo(c.Tx, nil)
	a.dryRun.Keep()
	a.dryRun.HoldOperations()

	hits, misses := c.Tx.Counted()
	replies := resp.Writer{Proto: w.Proto, Limit: w.Limit}
	until := c.Eng.Now() + dryRunMillis
	last := LastScript(q)

	for i := 0; i <= last && !a.halted && c.Eng.Now() < until; i++ {
		queued := *c
		queued.Cmd, queued.Args = q.Command(i)
		queued.DB = q.DB(i)
		queued.W = &replies

		queued.runDry()
		replies.Buf = replies.Buf[:0]
	}

	c.uncountSince(hits, misses)
	undone = a.dryRun.Rollback()
	a.dryRun = nil
	c.Lacking = a.end()
	a.rewind()

	if !undone {
		w.Error(errKeysElsewhere + notUndone)
	}

	return undone
}

// runDry runs a queued command if it can change what a later script finds.
func (c *Call) runDry() {
	a := c.Attempts

	switch id := c.Cmd.ID; {
	case !Has(id), c.Guard != nil && c.Guard(c.Cmd, c.Args) != "":
	case id.Is(command.Script), id == command.ScriptLoad: // it does no harm to load one twice
		Run(c)
	case c.Cmd.Flags.Has(command.Write) && c.Cmd.HasKeys(c.Args):
		c.Tx.Select(c.DB)

		writer := Script{inner: *c, undo: a.dryRun}
		a.halted = !writer.save(c)
		if !a.halted {
			Run(c)
		}
	}
}

// LastScript returns the position of a transaction's last script, or -1.
func LastScript(q Queue) int {
	for i := q.Len() - 1; i >= 0; i-- {
		if cmd, _ := q.Command(i); cmd.ID.Is(command.Script) {
			return i
		}
	}

	return -1
}

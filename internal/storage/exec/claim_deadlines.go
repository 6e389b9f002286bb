package exec

import (
	"math"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// claimForDeadlines follows a claim that has failed, and reports whether the transaction may run all the same. That
// takes one whose only writes remove something or change deadlines, as they may in a full node.
//
// A script may be of that kind too, but nobody knows beforehand. So it runs if nothing else writes: then it can fail
// only as it would outside a transaction.
func claimForDeadlines(eng *engine.Engine, tx *engine.Txn, q Queue, need *engine.Need) bool {
	first := false // a key or field gets its first deadline
	writers := 0
	scripts := 0
	unread := resp.Writer{Proto: 2} // takes the errors of arguments

	for i := range q.Len() {
		cmd, args := q.Command(i)
		tx.Select(q.DB(i))
		c := Call{Eng: eng, Tx: tx, Cmd: cmd, Args: args, W: &unread}

		switch id := cmd.ID; {
		case id == command.EvalRO, id == command.EvalSHARO:
			continue
		case id.Is(command.Script):
			scripts++
		case !cmd.Flags.Has(command.Write):
			continue
		case id == command.Persist, id == command.HPersist:
		case id.Is(command.ChangesTTL):
			first = first || givesKeyFirstDeadline(&c)
		case id == command.HGetEx, fieldUnits[id] != noExpire:
			first = first || givesFieldFirstDeadline(&c)
		case writesValue(cmd, args):
			return false
		}
		writers++
	}

	if scripts > 0 {
		return writers == 1 // with no claim, which its values would take from the reserve
	}

	// Renewals need no memory, so they must not fail with the reserve.
	return tx.ClaimForDeadlines(need) == nil || !first
}

// givesKeyFirstDeadline looks at GETEX, or at EXPIRE or one of its relatives.
func givesKeyFirstDeadline(c *Call) bool {
	if stat, found := c.Tx.Glance(c.Args[1]); !found || stat.Deadline != 0 {
		return false
	}

	if c.Cmd.ID == command.GetEx {
		var o setOptions
		if !o.parse(c, 2, forGetEx) {
			return false
		}

		when, ok := o.deadline(c)
		return ok && when > c.Tx.Now()
	}

	var f expireFlags
	when, ok := c.deadline(c.Args[2], units[c.Cmd.ID], math.MinInt64)

	return ok && when > c.Tx.Now() && f.parse(c) && f.allow(0, when)
}

// givesFieldFirstDeadline looks at HGETEX, or at HEXPIRE or one of its relatives.
func givesFieldFirstDeadline(c *Call) bool {
	var o fieldOptions
	var valid bool
	if unit := fieldUnits[c.Cmd.ID]; unit == noExpire {
		valid = o.parse(c, 2)
	} else {
		valid = o.expiration(c, c.Args[2], unit) && o.parse(c, 3)
	}
	if !valid || !o.expires || o.lapsed(c) || !o.flags.allow(0, o.deadline) {
		return false
	}

	w := workspaces.Get().(*workspace)
	defer w.release()
	v := w.inspect(c.Tx, c.Args[1])
	if v == nil || v.pages.Type() != engine.TypeHash {
		return false
	}

	v.NamesOnly = true
	for _, field := range o.fields {
		if e := v.Get(field); e != nil && e.Deadline == 0 {
			return true
		}
	}

	return false
}

// writesValue reports whether Claim plans memory for a command.
func writesValue(cmd *command.Command, args [][]byte) (writes bool) {
	eachWrite(cmd, args, func([]byte) int { return 0 }, func([]byte, int) { writes = true })

	return writes
}

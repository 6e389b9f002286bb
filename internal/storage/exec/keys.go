package exec

import (
	"bytes"
	"math"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// del: DEL key [key ...], UNLINK key [key ...]
func del(c *Call) { c.countKeys(c.remove) }

// exists: EXISTS key [key ...]; a key that is named twice counts twice.
func exists(c *Call) {
	c.countKeys(func(key []byte) bool {
		has := c.Tx.Has(key)
		if !has {
			c.Tx.Disinherit(key)
		}

		return c.found(key, has)
	})
}

// touch: TOUCH key [key ...]
func touch(c *Call) {
	c.countKeys(func(key []byte) bool { return c.found(key, c.Tx.Touch(key)) })
}

// countKeys answers for how many of the command's keys do returns true.
func (c *Call) countKeys(do func(key []byte) bool) {
	n := int64(0)
	for _, key := range c.Args[1:] {
		if do(key) {
			n++
		}
	}
	c.W.Int(n)
}

// typeOf: TYPE key
func typeOf(c *Call) {
	if stat, ok := c.Tx.Stat(c.Args[1]); c.found(c.Args[1], ok) {
		c.W.Simple(typeNames[stat.Type])
		return
	}
	c.W.Simple("none")
}

// rename: RENAME key newkey
func rename(c *Call) {
	if c.move(false) {
		c.W.Simple("OK")
	}
}

// renameNX: RENAMENX key newkey
func renameNX(c *Call) {
	if c.move(true) {
		c.W.Int(1)
	}
}

// move renames a key together with its deadline. It reports false when it has
// answered itself.
func (c *Call) move(nx bool) bool {
	from, to := c.Args[1], c.Args[2]
	if !c.Tx.Has(from) {
		c.W.Error(errNoSuchKey)
		return false
	}
	same := bytes.Equal(from, to)
	if nx && (same || c.Tx.Has(to)) {
		c.W.Int(0)
		return false
	}
	if same {
		return true
	}
	if !c.carry(from, c.DB, to, moving) {
		return false
	}
	c.Tx.Announce(opRenameFrom, from)
	c.Tx.Announce(opRenameTo, to)
	return true
}

// subcommand returns the subcommand of a container. It answers HELP, an unknown subcommand and a
// wrong arity itself, and returns nil then.
func (c *Call) subcommand() *command.Command {
	sub := c.Cmd
	if sub.Parent == nil {
		sub = c.Cmd.Sub(c.Args[1])
		if sub == nil {
			UnknownSubcommand(c.W, c.Cmd, c.Args[1])
			return nil
		}
	}
	if !sub.ArityOK(len(c.Args)) {
		WrongArity(c.W, sub.FullName())
		return nil
	}
	if sub.Name == "help" {
		lines := sub.Parent.HelpLines()
		c.W.Array(len(lines))
		for _, l := range lines {
			c.W.Simple(l)
		}
		return nil
	}
	return sub
}

// object: OBJECT ENCODING | FREQ | IDLETIME | REFCOUNT key, OBJECT HELP
func object(c *Call) {
	sub := c.subcommand()
	if sub == nil {
		return
	}
	var x engine.String
	if !c.Tx.FindString(&x, c.Args[2], false) {
		c.W.Null()
		return
	}
	reads, last := c.Tx.Usage(c.Args[2])
	lfu := strings.HasSuffix(c.Eng.Policy(), "lfu")
	switch sub.ID {
	case command.ObjectEncoding:
		if x.Type != engine.TypeString {
			c.W.BulkString(c.workspace().inspect(c.Tx, c.Args[2]).Encoding())
		} else {
			var head [embstrMax + 1]byte
			x.ReadAt(head[:], 0)
			c.W.BulkString(encoding(head[:min(x.Size, len(head))]))
		}
	case command.ObjectRefCount:
		c.W.Int(1)
	case command.ObjectIdleTime:
		if lfu {
			c.W.Error(errIdleNotTracked)
			return
		}
		c.W.Int(max(c.Tx.Now()-last, 0) / 1000)
	case command.ObjectFreq:
		if !lfu {
			c.W.Error(errFreqNotTracked)
			return
		}
		c.W.Int(int64(reads))
	}
}

// embstrMax is the longest string that Redis keeps in one allocation with its
// header.
const embstrMax = 44

// encoding is what Redis would use for a value that was set as a whole.
func encoding(v []byte) string {
	if _, ok := resp.ParseInt(v); ok {
		return "int"
	}
	if len(v) <= embstrMax {
		return "embstr"
	}
	return "raw"
}

// memory: MEMORY USAGE key [SAMPLES count], MEMORY HELP. SAMPLES is checked and
// has no effect: the size is known exactly.
func memory(c *Call) {
	sub := c.subcommand()
	if sub == nil {
		return
	}
	for i := 3; i < len(c.Args); i += 2 {
		if !is(c.Args[i], "SAMPLES") || i+1 >= len(c.Args) {
			c.W.Error(errSyntax)
			return
		}
		if _, ok := c.integerIn(c.Args[i+1], 0, math.MaxInt64, errSyntax); !ok {
			return
		}
	}
	var x engine.String
	if !c.Tx.FindString(&x, c.Args[2], false) {
		c.W.Null()
		return
	}
	c.W.Int(x.Charge())
}

package dumpfile

import (
	"bytes"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

const maxCommands = math.MaxUint32

// change is what one command of an AOF does to keys. Its bytes are borrowed.
type change struct {
	number uint32           // from 1
	keys   [][]byte         // names of package dbkey, in args too
	cmd    *command.Command // with args, it computes the new values; nil if they cannot be known
	args   [][]byte
	skip   string // why they cannot
	blind  bool   // the keys' earlier values do not matter
	flush  bool
	db     int // that is flushed, or importer.AllDatabases

	library []byte // the source of functions that it loads
}

// log turns the commands of an AOF into changes.
type log struct {
	limit    uint32 // commands to read
	visit    func(*change) error
	count    uint32
	selected int
	multi    uint32 // the number of the MULTI that has no EXEC yet
}

// commandStart tells a wrong length from a last command that is still being written.
var commandStart = regexp.MustCompile(`\r\n\*\d+\r\n\$\d+\r\n`)

// read reads one part. The last one may end within a command, as the file of a running server does.
func (l *log) read(r *reader, last bool) error {
	var parser resp.Parser
	limits := resp.Limits{MaxArgs: 1 << 24, MaxBulk: resp.MaxProtoBulk, MaxInline: 64 << 10, MaxQuery: 2 * resp.MaxProtoBulk}
	l.selected = 0
	for need := 1; r.err == nil && l.count < l.limit; {
		buf := r.peek(need)
		if len(buf) < need {
			if len(buf) > 0 && !last {
				r.fail("%w", errTruncated)
			} else if commandStart.Match(buf) {
				r.fail("the file is damaged: a length reaches beyond its end, over further commands")
			}
			break
		}
		if buf[0] != '*' && buf[0] != '#' {
			r.fail("the file is damaged: expected a command, found %.12q", buf)
			break
		}
		if end := bytes.IndexByte(buf, '\n'); end > 0 && buf[end-1] != '\r' {
			r.fail("the file is damaged: a line ends without CR; was it edited, or copied as text?")
			break
		}
		args, n, err := parser.Next(buf, &limits)
		need = 1
		switch {
		case err != nil:
			r.fail("the file is damaged: %v", err)
		case n == 0:
			need = len(buf) + 1
		case buf[0] == '*' && len(args) > 0:
			l.count++
			if l.count == maxCommands {
				r.fail("more than %d commands; %s", l.count, rewriteHint)
			} else if err := l.command(r, args); err != nil {
				return err
			}
		}
		r.at += n
	}
	return r.err
}

const rewriteHint = "run BGREWRITEAOF or BGSAVE on the server and copy the result"

func (l *log) command(r *reader, args [][]byte) error {
	switch name := strings.ToLower(string(args[0])); name {
	case "select":
		l.selected = int(database(r, args[len(args)-1]))
	case "multi":
		if l.multi != 0 {
			r.fail("the file is damaged: MULTI within MULTI")
		}
		l.multi = l.count
	case "exec":
		l.multi = 0
	case "flushall":
		return l.visit(&change{number: l.count, flush: true, db: importer.AllDatabases})
	case "flushdb":
		return l.visit(&change{number: l.count, flush: true, db: l.selected})
	case "eval", "evalsha", "fcall", "swapdb", "sflush", "trimslots", "cluster":
		r.fail("cannot tell which keys %s changes; %s", strings.ToUpper(name), rewriteHint)
	case "function":
		if len(args) > 2 && (bytes.EqualFold(args[1], []byte("load")) || bytes.EqualFold(args[1], []byte("restore"))) {
			return l.visit(&change{number: l.count, library: args[len(args)-1]})
		}
	case "script", "publish", "spublish", "ping":
	default:
		if len(args) < 2 {
			break
		}
		c := l.namedChange(r, name, args)
		c.number = l.count
		return l.visit(&c)
	}
	return nil
}

// onCollections matches the commands of Redis and Valkey that leave their key as another type than
// a string, or absent; most of them can be replayed. Of any other command that ring-cache lacks, nothing is known.
var onCollections = regexp.MustCompile(`^(h|l|z|x|geo|ar|bl|br|bz|rp(ush|op)|s(add|rem|pop|move|ort|inter|union|diff)|v(add|rem|setattr))[a-z]*$`)

// movesElements matches those of them that may create their second key.
var movesElements = regexp.MustCompile(`^(b?lmove[a-z]*|b?rpoplpush|smove)$`)

// namedChange is changeOf with names in place of the keys. Among names, MOVE is a RENAME.
func (l *log) namedChange(r *reader, name string, args [][]byte) change {
	db := dbkey.DB(l.selected)
	switch {
	case name == "move" && len(args) == 3:
		return changeOf("rename", [][]byte{[]byte("rename"), dbkey.Name(db, args[1]), dbkey.Name(database(r, args[2]), args[1])})
	case name == "copy" && option(args, 3, "db") != nil:
		to := database(r, option(args, 3, "db")[0])
		return changeOf(name, [][]byte{args[0], dbkey.Name(db, args[1]), dbkey.Name(to, args[2]), []byte("replace")})
	}
	c := changeOf(name, args)
	if db == 0 && !slices.ContainsFunc(c.keys, func(key []byte) bool { return !dbkey.Plain(key) }) {
		return c
	}
	c.keys = slices.Clone(c.keys)
	for i, key := range c.keys {
		c.keys[i] = dbkey.Name(db, key)
	}
	if c.cmd != nil {
		c.args = slices.Clone(c.args)
		for i, at := range c.cmd.AppendKeys(nil, c.args) {
			c.args[at] = c.keys[i]
		}
	}
	return c
}

// database reads the number of a database, and fails the file if no node can have it.
func database(r *reader, arg []byte) dbkey.DB {
	db, ok := command.Database(arg, dbkey.MaxDatabases)
	if !ok {
		r.fail("a command names database %.20q, and at most %d can be told apart; %s", arg, dbkey.MaxDatabases, rewriteHint)
	}
	return db
}

func changeOf(name string, args [][]byte) change {
	c := change{keys: args[1:2], skip: notReplayed, blind: true}
	if onCollections.MatchString(name) {
		c.skip = importer.NotString
	}
	if name == "restore-asking" {
		args = append([][]byte{[]byte("restore")}, args[1:]...)
	}
	switch cmd := command.Lookup(args[0]); {
	case cmd != nil && cmd.Flags.Has(command.Write) && exec.Has(cmd.ID) && cmd.ArityOK(len(args)):
		c = change{cmd: cmd, args: args, blind: removes(cmd) || cmd.Overwrites(args)}
		for _, i := range cmd.AppendKeys(nil, args) {
			c.keys = append(c.keys, args[i])
		}
	case name == "sort" || strings.HasPrefix(name, "georadius"):
		c.keys = slices.Concat(option(args, 2, "store"), option(args, 2, "storedist"))
	case movesElements.MatchString(name):
		c.keys = args[1:min(3, len(args))]
	case name == "xgroup":
		c.keys = args[2:min(3, len(args))]
	case cmd != nil && cmd.Flags.Has(command.ReadOnly):
		c.keys = nil
	}
	return c
}

func removes(cmd *command.Command) bool { return cmd.ID.Is(command.Deletes) }

// uses tells what a command that ring-cache has does with its i-th key.
func (c *change) uses(i int) (reads, writes bool) {
	switch c.cmd.ID {
	case command.Copy:
		return i == 0, i == 1
	case command.Rename, command.RenameNX:
		return i == 0, true
	case command.BitOp, command.SInterStore, command.SUnionStore, command.SDiffStore,
		command.ZInterStore, command.ZUnionStore, command.ZDiffStore, command.ZRangeStore:
		return i > 0, i == 0
	}
	return !c.blind, true
}

// needsString reports whether the command fails, or does nothing, if a key that it reads is a collection.
func (c *change) needsString() bool {
	switch c.cmd.ID {
	case command.Set: // it replaces any type
		return slices.ContainsFunc(c.args[3:], func(word []byte) bool { return bytes.EqualFold(word, []byte("nx")) })
	case command.MSetEx:
		return false
	}
	return slices.Contains(c.cmd.Categories, "@string") || slices.Contains(c.cmd.Categories, "@bitmap")
}

// option returns the argument after the last occurrence of a word from a position on, or nil.
func option(args [][]byte, from int, word string) [][]byte {
	for i := len(args) - 2; i >= from; i-- {
		if bytes.EqualFold(args[i], []byte(word)) {
			return args[i+1 : i+2]
		}
	}
	return nil
}

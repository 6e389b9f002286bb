package dumpfile

import (
	"bytes"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/exec"
	"github.com/ringcache/ringcache/internal/intake"
	"github.com/ringcache/ringcache/internal/resp"
)

const maxCommands = math.MaxUint32

// change is what one command of an AOF does to keys. Its bytes are borrowed.
type change struct {
	number uint32 // from 1
	db     int
	keys   [][]byte
	cmd    *command.Command // with args, it computes the new values; nil if they cannot be known
	args   [][]byte
	skip   string // why they cannot
	blind  bool   // the keys' earlier values do not matter
	flush  bool
}

// log turns the commands of an AOF into changes.
type log struct {
	db       int    // whose keys are wanted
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
		switch need = 1; {
		case err != nil:
			r.fail("the file is damaged: %v", err)
		case n == 0:
			need = len(buf) + 1
		case buf[0] == '*' && len(args) > 0:
			if l.count++; l.count == maxCommands {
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
		l.selected = integer(args[len(args)-1])
	case "multi":
		if l.multi != 0 {
			r.fail("the file is damaged: MULTI within MULTI")
		}
		l.multi = l.count
	case "exec":
		l.multi = 0
	case "flushall", "flushdb":
		if name == "flushall" || l.selected == l.db {
			return l.visit(&change{number: l.count, flush: true})
		}
	case "eval", "evalsha", "fcall", "swapdb", "sflush", "trimslots", "cluster":
		r.fail("cannot tell which keys %s changes; %s", strings.ToUpper(name), rewriteHint)
	case "function", "script", "publish", "spublish", "ping", "xgroup":
	default:
		if len(args) < 2 {
			break
		}
		c := l.changeOf(name, args)
		if c.number = l.count; c.db != l.db && (c.cmd == nil || !removes(c.cmd)) {
			c.cmd, c.skip, c.blind = nil, intake.OtherDB, true
		}
		return l.visit(&c)
	}
	return nil
}

func (l *log) changeOf(name string, args [][]byte) change {
	c := change{db: l.selected, keys: args[1:2], skip: intake.NotString, blind: true}
	switch cmd := command.Lookup(args[0]); {
	case name == "move" && c.db == l.db:
		return l.changeOf("del", [][]byte{[]byte("del"), args[1]})
	case name == "move":
		c.db, c.skip = integer(args[len(args)-1]), intake.OtherDB
	case name == "copy" && option(args, 3, "db") != nil:
		c.db, c.keys, c.skip = integer(option(args, 3, "db")[0]), args[2:3], intake.OtherDB
	case name == "sort" || strings.HasPrefix(name, "georadius"):
		c.keys = slices.Concat(option(args, 2, "store"), option(args, 2, "storedist"))
	case strings.HasPrefix(name, "restore") || strings.HasPrefix(name, "pf"):
		c.skip = notReplayed
	case cmd != nil && cmd.Flags.Has(command.Write) && exec.Has(cmd.ID) && cmd.ArityOK(len(args)):
		c = change{db: c.db, cmd: cmd, args: args, blind: removes(cmd) || cmd.Overwrites(args)}
		for _, i := range cmd.AppendKeys(nil, args) {
			c.keys = append(c.keys, args[i])
		}
	case cmd != nil && cmd.Flags.Has(command.ReadOnly):
		c.keys = nil
	}
	return c
}

func removes(cmd *command.Command) bool { return cmd.ID == command.Del || cmd.ID == command.Unlink }

// option returns the argument after the last occurrence of a word from a position on, or nil.
func option(args [][]byte, from int, word string) [][]byte {
	for i := len(args) - 2; i >= from; i-- {
		if bytes.EqualFold(args[i], []byte(word)) {
			return args[i+1 : i+2]
		}
	}
	return nil
}

// integer returns -1 for what is no number.
func integer(arg []byte) int {
	n, err := strconv.Atoi(string(arg))
	if err != nil {
		return -1
	}
	return n
}

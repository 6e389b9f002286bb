package lua

import (
	"context"
	"crypto/sha1"
	"encoding/hex"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/storage/lualib"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

const (
	maxLogLines = 1000 // of one execution; further ones are dropped
	maxLogBytes = 1024 // of one line

	errArguments = "ERR wrong number or type of arguments"
)

var (
	logLevels = []slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	constants = map[string]int{
		"LOG_DEBUG": 0, "LOG_VERBOSE": 1, "LOG_NOTICE": 2, "LOG_WARNING": 3,
		"REPL_NONE": 0, "REPL_AOF": 1, "REPL_SLAVE": 2, "REPL_REPLICA": 2, "REPL_ALL": 3,
		"REDIS_VERSION_NUM": 0x070000,
	}
)

func (s *state) redisLibrary() *vm.Table {
	t := lualib.Functions{
		"error_reply": s.errorReply, "status_reply": s.statusReply, "sha1hex": s.sha1Hex, "log": s.writeLog,
		"setresp": s.setResp, "set_repl": s.setRepl, "acl_check_cmd": s.checkCommand,
		"call": func(*vm.State) int {
			v, failed := s.command()
			if failed {
				s.Raise(v)
			}
			return s.Return(v)
		},
		"pcall": func(*vm.State) int {
			v, _ := s.command()
			return s.Return(v)
		},
		// Copies get the effects of a script, never the script.
		"replicate_commands": func(*vm.State) int { return s.Return(vm.Bool(true)) },
		// What Redis does outside its debugger.
		"breakpoint": func(*vm.State) int { return s.Return(vm.Bool(false)) },
		"debug":      func(*vm.State) int { return 0 },
	}.Table(s.State)
	for name, n := range constants {
		s.SetField(t, name, vm.Int(n))
	}
	s.SetField(t, "REDIS_VERSION", vm.String("7.0.0"))
	t.ReadOnly = true
	return t
}

func (s *state) errorTable(text string) vm.Value { return s.tagged("err", s.NewString([]byte(text))) }

// require raises an error of Redis's form unless ok.
func (s *state) require(ok bool, text string) {
	if !ok {
		s.Raise(s.errorTable(text))
	}
}

// collectArgs sets s.args to the arguments of the running function, or returns
// why they are no command.
func (s *state) collectArgs() (refusal string) {
	const argSize, numberSize = 128, 32 // the former includes an element of the reply
	n, size := s.Top(), int64(0)
	if n == 0 {
		return "ERR Please specify at least one argument for this redis lib call"
	}
	for i := 1; i <= n; i++ {
		if !s.Arg(i).IsText() {
			return "ERR Lua redis lib command arguments must be strings or integers"
		}
		size += int64(len(s.Arg(i).Str()))
	}
	s.CheckLength(size)
	s.Charge(max(n-cap(s.args), 0) * argSize)
	if need := int(size) + n*numberSize; need > cap(s.argBytes) {
		s.Charge(need - cap(s.argBytes))
		s.argBytes = make([]byte, 0, need)
	}
	s.args = slices.Grow(s.args[:0], n)
	for i, b := 1, s.argBytes; i <= n; i++ {
		b = appendArgument(b[len(b):], s.Arg(i))
		s.args = append(s.args, slices.Clip(b))
	}
	return ""
}

// appendArgument prints integers in full, so that commands accept them, and other
// numbers with 17 significant digits.
func appendArgument(dst []byte, v vm.Value) []byte {
	if v.IsString() {
		return append(dst, v.Str()...)
	}
	if i := vm.Truncate(v.Float()); float64(i) == v.Float() && i != -1<<63 {
		return strconv.AppendInt(dst, i, 10)
	}
	return vm.AppendNumber(dst, v.Float(), 17)
}

// command executes the arguments of redis.call or redis.pcall.
func (s *state) command() (result vm.Value, failed bool) {
	if refusal := s.collectArgs(); refusal != "" {
		return s.errorTable(refusal), true
	}
	s.execute()
	failed = s.w.Buf[0] == '-'
	return s.result(), failed
}

func (s *state) checkCommand(*vm.State) int {
	refusal := s.collectArgs()
	s.require(refusal == "", refusal)
	permitted, known := s.script.Permits(s.args)
	s.require(known, "ERR Invalid command passed to redis.acl_check_cmd()")
	return s.Return(vm.Bool(permitted))
}

// errorReply takes the first word for the error's code; a single word gets ERR.
func (s *state) errorReply(*vm.State) int {
	if s.Top() != 1 || !s.Arg(1).IsString() {
		return s.Return(s.errorTable(errArguments))
	}
	code, text, ok := strings.Cut(strings.TrimPrefix(oneLine(s.Arg(1).Str()), "-"), " ")
	if !ok {
		code, text = "ERR", code
	}
	return s.Return(s.errorTable(code + " " + strings.Trim(text, "\r\n")))
}

func (s *state) statusReply(*vm.State) int {
	if s.Top() != 1 || !s.Arg(1).IsString() {
		return s.Return(s.errorTable(errArguments))
	}
	return s.Return(s.tagged("ok", s.Arg(1)))
}

func (s *state) sha1Hex(*vm.State) int {
	s.require(s.Top() == 1, "ERR wrong number of arguments")
	sum, text := sha1.Sum([]byte(s.Text(s.Arg(1)))), s.Alloc(2*sha1.Size)
	hex.Encode(text, sum[:])
	return s.Return(vm.Borrow(text))
}

// firstInteger returns the first argument, 0 if that is no number.
func (s *state) firstInteger() (int64, bool) {
	if f, ok := s.ToNumber(s.Arg(1)); ok {
		return vm.Truncate(f), true
	}
	return 0, false
}

func (s *state) setResp(*vm.State) int {
	s.require(s.Top() == 1, "ERR redis.setresp() requires one argument.")
	n, _ := s.firstInteger()
	s.require(n == 2 || n == 3, "ERR RESP version must be 2 or 3.")
	s.w.Proto = int(n)
	return 0
}

// setRepl only checks its argument: a copy that missed a write would be wrong.
func (s *state) setRepl(*vm.State) int {
	s.require(s.Top() == 1, "ERR redis.set_repl() requires two arguments.")
	n, _ := s.firstInteger()
	s.require(n&^3 == 0, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	return 0
}

func (s *state) writeLog(*vm.State) int {
	s.require(s.Top() >= 2, "ERR redis.log() requires two arguments or more.")
	level, ok := s.firstInteger()
	s.require(ok, "ERR First argument must be a number (log level).")
	s.require(level >= 0 && level < int64(len(logLevels)), "ERR Invalid debug level.")
	if s.logged == maxLogLines || !s.log.Enabled(context.Background(), logLevels[level]) {
		return 0
	}
	if s.InTrial() {
		s.Stop("a line of the log cannot be undone")
	}
	s.logged++
	var line []byte
	for i := 2; i <= s.Top() && len(line) < maxLogBytes; i++ {
		if s.Arg(i).IsText() {
			text := s.Text(s.Arg(i))
			line = append(append(line, text[:min(len(text), maxLogBytes-len(line))]...), ' ')
		}
	}
	l := logLine{logLevels[level], strings.TrimSuffix(string(line), " ")}
	if s.script.IsAttempt() {
		s.heldLines = append(s.heldLines, l)
	} else {
		l.writeTo(s.log)
	}
	return 0
}

// logLine is one call of redis.log.
type logLine struct {
	level slog.Level
	text  string
}

func (l logLine) writeTo(log *slog.Logger) {
	log.Log(context.Background(), l.level, "script", "text", l.text)
}

// endHeldLines writes those of an attempt that counts, and drops the others.
func (s *state) endHeldLines() {
	if !s.script.WillBeUndone() {
		for _, l := range s.heldLines {
			l.writeTo(s.log)
		}
	}

	s.heldLines = nil
}

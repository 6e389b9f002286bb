package respclient

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// This file alone decides whether an error reply means that a command was not executed. Whoever
// repeats a command, or skips what must follow a write, asks Classify.
//
// The code of an error proves nothing after a script, which can write and then return any error. So
// there the server's own words are required. A script can copy those too; our nodes then append
// ScriptMark, as Redis does to the errors that a script raises.

// Verdict is what an error reply says about its command.
type Verdict uint8

// The verdicts. After all but the first, the command has not been executed.
const (
	MayHaveRun Verdict = iota // the error is the command's own
	Rejected                  // the command is at fault, so repeating it does not help
	Moved                     // the reply names the slot's owner
	Asked                     // the reply names the node to ask this once
	TryAgain                  // the slot is on its way to another node
	Loading                   // the server is starting
	Down                      // the server cannot serve now; a new table may name one that can
	NotServing                // a peer that got a forwarded command has given up the slot
)

// Repeatable reports whether the command may be sent again, here or elsewhere.
func (v Verdict) Repeatable() bool { return v > Rejected }

// ScriptMark in an error reply says that it comes from a script that has run.
const ScriptMark = " script: "

// serverWords has, for each code, how Redis, Valkey and our nodes go on after it.
var serverWords = map[string]struct {
	verdict Verdict
	rest    *regexp.Regexp
}{
	"MOVED":        {Moved, regexp.MustCompile(`^\d+ \S*:\d+$`)},
	"ASK":          {Asked, regexp.MustCompile(`^\d+ \S*:\d+$`)},
	"TRYAGAIN":     {TryAgain, regexp.MustCompile(`^(slot \d+ (is changing its owner|has moved and|had an earlier command)|Multiple keys request)`)},
	"LOADING":      {Loading, regexp.MustCompile(`^(\w+ is loading the dataset|the node is starting)`)},
	"CLUSTERDOWN":  {Down, regexp.MustCompile(`^(The cluster is (down|stopping)|Hash slot not served)`)},
	"MASTERDOWN":   {Down, regexp.MustCompile(`^Link with \w+ is down`)},
	"READONLY":     {Down, regexp.MustCompile(`^(You can't write against|Can not run script with write flag)`)},
	"RCNOTSERVING": {NotServing, regexp.MustCompile(`^slot \d+$`)},
	"NOSCRIPT":     {Rejected, regexp.MustCompile(`^No matching script`)},
	"CROSSSLOT":    {Rejected, regexp.MustCompile(`^Keys in request don't hash`)},
	"EXECABORT":    {Rejected, regexp.MustCompile(`^Transaction discarded because of`)},
}

// Classify judges the text of an error reply to cmd. A nil cmd is one that the caller does not
// know, so it may be a script, a function or a command of a module.
func Classify(cmd *command.Command, text string) Verdict {
	code, rest, _ := strings.Cut(text, " ")
	words, known := serverWords[code]
	if !known || mayRunScript(cmd) && (strings.Contains(text, ScriptMark) || !words.rest.MatchString(rest)) {
		return MayHaveRun
	}
	return words.verdict
}

func mayRunScript(cmd *command.Command) bool {
	if cmd == nil {
		return true
	}
	switch cmd.ID {
	case command.Eval, command.EvalRO, command.EvalSHA, command.EvalSHARO, command.RCForward:
		return true
	}
	return false
}

// commandOf returns the command with which an encoded request begins, or nil.
func commandOf(request []byte) *command.Command {
	// The lines are the number of arguments, the length of the first, and that argument.
	lines := bytes.SplitN(request, []byte("\r\n"), 4)
	if len(lines) < 4 {
		return nil
	}
	return command.Lookup(lines[2])
}

// Disarm appends ScriptMark to a script's encoded reply, which begins at w.Buf[start], if anybody
// could take it for a refusal and run the script again.
func Disarm(w *resp.Writer, start int) {
	reply := w.Buf[start:]
	if len(reply) < 3 || reply[0] != '-' {
		return
	}
	text := string(reply[1 : len(reply)-2])
	if Classify(nil, text).Repeatable() {
		w.Buf = w.Buf[:start]
		w.Error(text + ScriptMark + "returned this error, and has run")
	}
}

package replycode

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// This package alone decides whether an error reply means that a command was not executed. Whoever
// repeats a command, or skips what must follow a write, asks Classify.
//
// The code of an error proves nothing after a script, which can write and then return any error. So
// there the server's own words are required. A script can copy those too; our nodes then append
// scriptMark, as Redis does to the errors that a script raises.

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
	Released                  // a peer that got a forwarded command has given up the slot
)

// Repeatable reports whether the command may be sent again, here or elsewhere.
func (v Verdict) Repeatable() bool { return v > Rejected }

// scriptMark in an error reply says that it comes from a script that has run.
const scriptMark = " script: "

// Classify judges the text of an error reply to cmd. A nil cmd is one that the caller does not
// know, so it may be a script, a function or a command of a module.
func Classify(cmd *command.Command, text string) Verdict {
	return lookUp(cmd, text).verdict
}

// Disarm appends scriptMark to a script's encoded reply, which begins at w.Buf[start], if anybody
// could take it for a refusal and run the script again.
func Disarm(w *resp.Writer, start int) {
	reply := w.Buf[start:]
	if len(reply) < 3 || reply[0] != '-' {
		return
	}
	text := string(reply[1 : len(reply)-2])
	if Classify(nil, text).Repeatable() {
		w.Buf = w.Buf[:start]
		w.Error(text + scriptMark + "returned this error, and has run")
	}
}

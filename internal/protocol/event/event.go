// Package event owns what a node can report to have happened: the codes, their arguments, and
// their words in English and Chinese.
//
// It never stores an event or reads a clock. Everything is a value.
package event

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxArg is the length in bytes at which an argument is cut.
const MaxArg = 200

// Event is something that a node has noticed. New makes one; the node that records it adds
// ID, time and subject.
type Event struct {
	ID    int64    `json:"id"` // 1, 2, 3 ... of this process
	AtMS  int64    `json:"at_ms"`
	Kind  string   `json:"kind"`
	Node  string   `json:"node"` // whom it is about; "": the cluster
	Addr  string   `json:"addr"`
	Text  string   `json:"text"` // English
	Code  Code     `json:"code"`
	Args  []string `json:"args"`
	Cause string   `json:"cause"` // "" if it is not known
	User  string   `json:"user"`  // who ordered it; "" if nobody did
}

// Causes of events.
const (
	CauseOrder   = "order"   // a user asked for it
	CauseRefused = "refused" // the member's port refuses connections
	CauseSilent  = "silent"  // the member stopped answering

	CauseSaturated = "saturated" // the member uses all its processors
)

// New makes an event. Arguments are formatted as by fmt.Sprint, and made Printable.
func New(code Code, args ...any) Event {
	e := Event{Code: code, Args: make([]string, len(args))}
	for i, a := range args {
		e.Args[i] = Printable(fmt.Sprint(a))
	}
	e.Kind, _, _ = strings.Cut(string(code), ".")
	e.Text = e.Words().EN
	return e
}

// By returns the event as one that a user ordered; "" leaves it as it is.
func (e Event) By(user string) Event {
	if user != "" {
		e.User, e.Cause = Printable(user), cmp.Or(e.Cause, CauseOrder)
	}
	return e
}

// Because returns the event with a cause.
func (e Event) Because(cause string) Event {
	e.Cause = cause
	return e
}

// Arg returns an argument; "" if there are fewer.
func (e Event) Arg(i int) string {
	if i < len(e.Args) {
		return e.Args[i]
	}
	return ""
}

// Words is the text of the event, without its subject. A code of a later release stays English.
func (e Event) Words() Words {
	row, known := catalog[e.Code]
	if !known {
		return Words{e.Text, e.Text}
	}
	args := make([]any, len(e.Args))
	for i, a := range e.Args {
		args[i] = a
		if row.flags&hasTerms != 0 {
			args[i] = Words{a, cmp.Or(terms[a], a)}
		}
	}
	return Words{row.en, row.zh}.With(args...)
}

// Words is one text in both languages. It is plain text, never markup.
type Words struct {
	EN string `json:"en"`
	ZH string `json:"zh"`
}

// In returns the text for a language tag such as "en" or "zh-CN".
func (w Words) In(lang string) string {
	if strings.HasPrefix(strings.ToLower(lang), "zh") {
		return w.ZH
	}
	return w.EN
}

// With replaces {0} to {9}. An argument of type Words contributes the matching language.
func (w Words) With(args ...any) Words { return Words{fill(w.EN, "en", args), fill(w.ZH, "zh", args)} }

func fill(text, lang string, args []any) string {
	var out []byte
	for i := 0; i < len(text); i++ {
		if text[i] != '{' || i+2 >= len(text) || text[i+2] != '}' || int(text[i+1]-'0') >= len(args) {
			out = append(out, text[i])
			continue
		}
		arg := args[text[i+1]-'0']
		if w, ok := arg.(Words); ok {
			arg = w.In(lang)
		}
		out, i = fmt.Append(out, arg), i+2
	}
	return string(out)
}

// Printable writes invisible characters and invalid bytes as codes, and cuts the result after
// MaxArg bytes, so that a client's text is harmless on a terminal.
func Printable(s string) string {
	var out []byte
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		next := s[:n]
		if r == utf8.RuneError && n == 1 || !unicode.IsGraphic(r) {
			next = strings.Trim(strconv.QuoteToASCII(next), `"`)
		}
		if len(out)+len(next) > MaxArg {
			return string(out) + "…"
		}
		out, s = append(out, next...), s[n:]
	}
	return string(out)
}

package protect

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// peerTopic is the word of RC.RING by which members ask for each other's figures.
const peerTopic = "PROTECT"

// Client is a session. The methods are documented on server.Session.
type Client interface {
	UserName() string
	MayRead(key string) bool
}

var errSyntax = errors.New(`syntax error; there are RING PROTECT SET rule, RING PROTECT REMOVE keys and RING PROTECTION [TRY rule], ` +
	`with a rule as one argument, such as "page:* collapse=500ms"`)

// Execute appends the reply to RING PROTECT, RING PROTECTION or a peer's RC.PROTECT. It may wait.
func (s *Service) Execute(c Client, cmd *command.Command, args [][]byte, w *resp.Writer) {
	var words []string
	for _, arg := range args[2:] {
		words = append(words, string(arg))
	}
	var reply any
	var err error
	is := func(id command.ID, verb string) bool {
		return cmd.ID == id && len(words) == 2 && strings.EqualFold(words[0], verb)
	}
	switch {
	case cmd.ID == command.RCProtect:
		reply, err = s.rules.shared.Answer(string(args[1]), words)
	case cmd.ID == command.RingProtection && len(words) == 0:
		reply = s.report(c)
	case is(command.RingProtection, "TRY"):
		reply, err = s.try(c, words[1])
	case is(command.RingProtect, "SET"):
		err = s.set(c, words[1])
	case is(command.RingProtect, "REMOVE"):
		err = s.remove(c, words[1])
	default:
		err = errSyntax
	}
	control.Write(w, reply, err)
}

// answerPeer answers RC.RING PROTECT [<basic rule> [<rule>]]. Earlier releases read only the first.
func (s *Service) answerPeer(args []string) (any, error) {
	if len(args) == 0 {
		return s.figures(), nil
	}
	r, err := protection.ParseRule(args[min(len(args)-1, 1)])
	return s.trial(r), err
}

// mayRead reports whether a user may read the keys of a pattern.
func mayRead(c Client, p hotkey.Pattern) bool {
	return c.MayRead(p.Key) && (!p.Prefix || c.MayRead(p.Key+"\x00"))
}

// permit refuses a user who may not read the keys that an order is about.
func permit(c Client, p hotkey.Pattern) error {
	if !mayRead(c, p) {
		return fmt.Errorf("this user has no permissions to access the keys %.200s", p)
	}
	return nil
}

func (s *Service) report(c Client) (out controlapi.Protection) {
	members, silent := control.Gather[figures](s.o.Control, peerTopic)
	out.Silent, out.Prefixes = silent, s.prefixes(members, silent, func(p hotkey.Pattern) bool { return mayRead(c, p) })
	for _, r := range s.book.Load().all() {
		if r.Key != "" && !mayRead(c, r.Pattern) {
			continue
		}
		row := controlapi.ProtectRule{Keys: r.record.Keys, Rule: r.Rule.String(), User: r.record.User, AtMS: r.record.AtMS,
			Before: controlapi.Loads{Loads: r.record.Loads, Duplicates: r.record.Duplicates}}
		var now rates
		var recent effectTally
		for _, f := range members {
			if i := slices.IndexFunc(f.Rules, func(f ruleFigures) bool { return f.Keys == row.Keys }); i >= 0 {
				now.add(f.Rules[i].Now)
				recent.add(f.Rules[i].Recent)
				addEffects(&row.Counts, f.Rules[i].Counts)
			}
		}
		row.Now = now.shown()
		row.Harm = harmOf(r, row, recent, s.o.Now())
		out.Rules = append(out.Rules, row)
	}
	return out
}

func (s *Service) try(c Client, text string) (controlapi.ProtectTrial, error) {
	r, err := protection.ParseRule(text)
	if err == nil {
		err = permit(c, r.Pattern)
	}
	if err != nil {
		return controlapi.ProtectTrial{}, err
	}
	members, silent := control.Gather[rates](s.o.Control, peerTopic, r.Basic().String(), r.String())
	var sum rates
	for _, m := range members {
		sum.add(m)
	}
	covered := s.gatherUses(s.book.Load(), []string{r.Pattern.String()}, silent)
	return controlapi.ProtectTrial{Rule: r.String(), PerMinute: sum.shown(), Saved: whole(sum.Saved), HeldOff: whole(sum.HeldOff), Silent: silent,
		TimeoutMS: r.Timeout().Milliseconds(), Others: covered.others(r.Pattern), Unchecked: covered.silent, Rereads: r.Collapse > 0 && sum.rereads()}, nil
}

func (s *Service) set(c Client, text string) error {
	before, err := s.try(c, text)
	if err != nil {
		return err
	}
	r, _ := protection.ParseRule(text) // try has read it
	return s.change(c, r.Pattern, func(old *record, rules int) (record, error) {
		switch {
		case old != nil:
			return record{Rule: r.String(), Loads: old.Loads, Duplicates: old.Duplicates}, nil
		case rules >= protection.MaxRules:
			return record{}, fmt.Errorf("there are %d rules, the limit; remove some, or use shorter prefixes", protection.MaxRules)
		}
		return record{Rule: r.String(), Loads: before.PerMinute.Loads, Duplicates: before.PerMinute.Duplicates}, nil
	})
}

func (s *Service) remove(c Client, text string) error {
	p, err := hotkey.ParsePattern(text)
	if err == nil {
		err = permit(c, p)
	}
	if err != nil {
		return err
	}
	return s.change(c, p, func(old *record, _ int) (record, error) {
		if old == nil {
			return record{}, fmt.Errorf("no rule was set for exactly %.200s", p)
		}
		return record{}, nil
	})
}

// change replaces the record of a pattern, and returns when the members that can be reached follow it.
// edit gets the pattern's rule or nil, and the number of rules.
func (s *Service) change(c Client, p hotkey.Pattern, edit func(old *record, rules int) (record, error)) (err error) {
	s.rules.shared.Write(func(records []record, stamp uint64) []record {
		var old *record
		rules := 0
		for _, r := range records {
			if r.Rule != "" && !r.isExtension() {
				rules++
			}
			if r.Rule != "" && r.Keys == p.String() {
				old = &r
			}
		}
		var r record
		if r, err = edit(old, rules); err != nil {
			return nil
		}
		r.Keys, r.Stamp, r.Writer, r.User, r.AtMS = p.String(), stamp, s.o.ID.String(), event.Printable(c.UserName()), s.o.Now()
		return r.split(records)
	})
	if err != nil {
		return err
	}
	s.o.Record(event.New(event.ProtectRules).By(c.UserName()))
	s.applyRules()
	s.rules.shared.Sync()
	return nil
}

package console

import (
	"crypto/rand"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/delprefix"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// planTime is how long a plan can be confirmed.
const planTime = 10 * time.Minute

// order is a change that a page asks for.
type order struct {
	Kind string   `json:"kind"`
	Args []string `json:"args"`
}

// proposal is what an order would do.
type proposal struct {
	order
	Command string   `json:"command"` // that does the same
	Undo    []string `json:"undo"`    // commands; none if no command can
	Name    string   `json:"name"`    // has to be typed to confirm
	Token   string   `json:"token"`

	Plan  *controlapi.Plan     `json:"plan,omitempty"`
	Key   *controlapi.HotKey   `json:"key,omitempty"`
	Trial *controlapi.HotTrial `json:"trial,omitempty"`

	Protection *controlapi.ProtectTrial `json:"protection,omitempty"`
	Count      *delprefix.Progress      `json:"count,omitempty"` // of the keys with a prefix; a part of them unless it is done
}

// promise is the content of a proposal's token. The node keeps nothing until it comes back.
type promise struct {
	order
	ID, View, Name string
}

// planner makes one proposal.
type planner struct {
	proposal
	c      *Console
	r      *call
	layout controlapi.Layout
	target keypattern.Pattern // of a deletion
}

func (p *planner) ask(into any, words ...string) error {
	v, err := p.c.node.Ring(p.r.from, p.r.User, words...)
	if err != nil {
		return err
	}
	return controlapi.Read(v, into)
}

// newPlanner checks that the caller may give the order, and reads the View.
func (c *Console) newPlanner(r *call, o order) (*planner, error) {
	k, known := kinds[o.Kind]
	switch {
	case !known:
		return nil, invalid("there is no change of the kind %.40q", o.Kind)
	case len(o.Args) != k.args:
		return nil, invalid("%s takes %d arguments, not %d", o.Kind, k.args, len(o.Args))
	case k.deletes != command.None:
		return c.newDeletionPlanner(r, o, k.deletes)
	case !c.node.May(r.User, k.words(o.Args)...):
		return nil, forbidden(r.User, k.ring)
	}
	p := &planner{proposal: proposal{order: o, Undo: []string{}}, c: c, r: r}
	return p, p.ask(&p.layout, "INSPECT", "VIEW")
}

func (p *planner) propose() (*answer, error) {
	if err := kinds[p.Kind].prepare(p); err != nil {
		return nil, err
	}
	if p.Command == "" {
		p.Command = p.command(kinds[p.Kind].cli, p.Args...)
	}
	p.Token = p.c.sealer.seal("plan "+p.r.ID, planTime, promise{p.order, rand.Text(), p.layout.View, p.Name})
	return marshal(p.proposal)
}

func (c *Console) plan(r *call) (*answer, error) {
	var o order
	if err := r.decodeChange(&o); err != nil {
		return nil, err
	}
	p, err := c.newPlanner(r, o)
	if err != nil {
		return nil, err
	}
	return p.propose()
}

// decodeChange is decode for the requests that always need a login.
func (r *call) decodeChange(into any) error {
	if r.ID == "" {
		return errLogin
	}
	return r.decode(into)
}

// confirm carries out a plan of the same session, once, and only in the View that it was made for.
func (c *Console) confirm(r *call) (*answer, error) {
	var form struct{ Token, Name string }
	if err := r.decodeChange(&form); err != nil {
		return nil, err
	}
	var made promise
	if !c.sealer.open("plan "+r.ID, form.Token, &made) {
		return nil, failf(http.StatusConflict, "stale", "the plan is older than %v or not this session's; make a new one", planTime)
	}
	p, err := c.newPlanner(r, made.order)
	switch {
	case err != nil:
		return nil, err
	case p.layout.View != made.View && !kinds[p.Kind].anyView:
		return nil, failf(http.StatusConflict, "stale", "the cluster has changed since the plan was made; make a new one")
	case strings.TrimSpace(form.Name) != made.Name:
		return nil, invalid("type %s to confirm", made.Name)
	}
	if c.spent.has(made.ID) || c.o.Spent(made.ID, true) {
		return nil, failf(http.StatusConflict, "stale", "the plan has been confirmed already")
	}
	defer c.cache.forget()
	if kinds[p.Kind].deletes != command.None {
		return p.delete(made.ID)
	}
	if _, err := c.node.Ring(r.from, r.User, kinds[p.Kind].words(p.Args)...); err != nil {
		return nil, err
	}
	return marshal(struct{}{})
}

var shellWord = regexp.MustCompile(`^[\w./:,%+@-][\w./:=,%+@-]*$`)

// command spells a ringcache command for a POSIX shell.
func (p *planner) command(name string, args ...string) string {
	flags := p.c.connection(p.r.User)
	if name == setRule {
		if args[1] != "" {
			flags = append([]string{"--position", args[1]}, flags...)
		}
		args = args[:1]
	}
	words := slices.Concat(args, flags)
	if slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(a, "-") }) {
		words = slices.Concat(flags, []string{"--"}, args)
	}
	return "ringcache " + name + " " + shellLine(words)
}

// shellLine quotes words in place, and joins them.
func shellLine(words []string) string {
	for i, w := range words {
		if !shellWord.MatchString(w) {
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

func (p *planner) undo(name string, args ...string) {
	p.Undo = append(p.Undo, p.command(name, args...))
}

package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/delprefix"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// This file has the two changes that delete keys. Their arguments are the key or prefix as a person
// types it, and the number of the database.

// countTime is how long a plan counts the keys of a prefix.
const countTime = 3 * time.Second

// Deleter deletes keys for anybody. Its methods are documented on node.Deleter.
type Deleter interface {
	Databases() int
	DeleteKey(db dbkey.DB, key string) (int64, error)
	PollPrefix(ctx context.Context, user string, db dbkey.DB, r delprefix.Request, job int64) (delprefix.Progress, error)
}

// verdict is what the user's rules would say of the command on the data port.
func (c *Console) verdict(user string, id command.ID, db dbkey.DB, key string) acl.Reason {
	rules := c.node.Rules(user)
	if rules == nil || !rules.On() || slices.Contains(c.o.Disabled, id) {
		return acl.DeniedCommand
	}

	cmd := command.ByID(id)
	return rules.CheckIn(db, cmd, [][]byte{[]byte(cmd.Name), []byte(key)}).Reason
}

// offersDeletion reports whether a user has the command in some database. The keys are checked with each plan.
func (c *Console) offersDeletion(user string, id command.ID) bool {
	if c.o.Deleter == nil {
		return false
	}

	for db := range dbkey.DB(c.o.Deleter.Databases()) {
		if reason := c.verdict(user, id, db, "any"); reason == acl.Allowed || reason == acl.DeniedKey {
			return true
		}
	}
	return false
}

func mayNotDelete(user string, id command.ID) error {
	return failf(http.StatusForbidden, "forbidden", "user %s may not run %s on these keys", user, strings.ToUpper(command.ByID(id).Name))
}

// newDeletionPlanner is newPlanner for a deletion.
func (c *Console) newDeletionPlanner(r *call, o order, id command.ID) (*planner, error) {
	if !c.offersDeletion(r.User, id) {
		return nil, mayNotDelete(r.User, id)
	}

	target, err := keypattern.Typed(o.Args[0])
	if err != nil {
		return nil, invalid("%v", err)
	}
	if target.OneDB {
		o.Args[1] = target.DB.String()
	}

	db, ok := command.Database([]byte(o.Args[1]), c.o.Deleter.Databases())
	if !ok {
		return nil, invalid("the database %.20q must be a number from 0 to %d", o.Args[1], c.o.Deleter.Databases()-1)
	}
	if c.verdict(r.User, id, db, target.Key) != acl.Allowed {
		return nil, mayNotDelete(r.User, id)
	}

	target.Scope = keypattern.Only(db)
	target.Prefix = id == command.DelPrefix
	o.Args[0] = keypattern.Quote(target.Name()) // it names the database, and is harmless in a terminal
	return &planner{proposal: proposal{order: o, Undo: []string{}}, c: c, r: r, target: target}, nil
}

func (p *planner) deleteKey() error {
	words := []string{"-c", "-n", p.target.DB.String()}
	if key := p.target.Key; strconv.Quote(key) == `"`+key+`"` {
		words = append(words, "DEL", key)
	} else {
		words = append(words, "--quoted-input", "DEL", redisQuoted(key))
	}

	access := diagnose.Access{Flags: p.c.flags(p.r.User)}
	p.Command = access.Complete(diagnose.RedisCLIAt(p.c.o.Addr, shellLine(words)))
	return nil
}

// redisQuoted spells a key for redis-cli, which does not know Go's \u.
func redisQuoted(key string) string {
	var text []byte
	for _, b := range []byte(key) {
		if b < ' ' || b > '~' || b == '"' || b == '\\' {
			text = fmt.Appendf(text, `\x%02x`, b)
		} else {
			text = append(text, b)
		}
	}

	return `"` + string(text) + `"`
}

func (p *planner) deletePrefix() error {
	ctx, cancel := context.WithTimeout(p.r.Context(), countTime)
	defer cancel()

	count, err := delprefix.Follow(ctx, func(job int64) (delprefix.Progress, error) {
		return p.c.o.Deleter.PollPrefix(ctx, p.r.User, p.target.DB, delprefix.Request{Prefix: p.target.Key, DryRun: true}, job)
	})
	if err != nil && ctx.Err() == nil {
		return err
	}

	p.Count = &count
	p.Name = p.Args[0]
	p.Command = p.command("delete --prefix " + shellLine([]string{p.Args[0]}))
	return nil
}

// delete carries out a confirmed plan. A prefix may take minutes, so its deletion is only begun.
func (p *planner) delete(id string) (*answer, error) {
	if !p.target.Prefix {
		keys, err := p.c.o.Deleter.DeleteKey(p.target.DB, p.target.Key)
		if err != nil {
			return nil, err
		}
		return marshal(deletion{Progress: delprefix.Progress{Done: true, Keys: keys}})
	}

	begun := deletion{ID: id, user: p.r.User}
	err := p.c.deletions.start(begun, func(ctx context.Context, job int64) (delprefix.Progress, error) {
		// As on the data port, taking the right away stops a deletion that runs.
		if p.c.verdict(begun.user, command.DelPrefix, p.target.DB, p.target.Key) != acl.Allowed {
			return delprefix.Progress{}, mayNotDelete(begun.user, command.DelPrefix)
		}
		return p.c.o.Deleter.PollPrefix(ctx, begun.user, p.target.DB, delprefix.Request{Prefix: p.target.Key}, job)
	})
	if err != nil {
		return nil, err
	}
	return marshal(begun)
}

// deletionState tells a page how far a deletion of its user is.
func (c *Console) deletionState(r *call) (*answer, error) {
	var form struct{ ID string }
	if err := r.decodeChange(&form); err != nil {
		return nil, err
	}

	d, found := c.deletions.find(form.ID, r.User)
	if !found {
		return nil, invalid("this node no longer knows the deletion, which may be incomplete; repeat it")
	}
	if d.ended() {
		c.cache.forget()
	}
	return marshal(d)
}

package server

import (
	"cmp"
	"context"
	"io"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// Relay is what a Handler adds if it passes commands on to other servers. Such a Handler may
// answer with Session.Defer, and Admit sees every command of a transaction.
type Relay interface {
	// Lookup returns a command that the table lacks, or nil.
	Lookup(name []byte) *command.Command
	// Takes reports whether a command about the connection goes to Handler.Exec.
	Takes(cmd *command.Command) bool
	// Flush says that the sessions of that index have no more commands for now.
	Flush(loopIndex int)
	// Leaving says that a session only waits for its deferred replies, and then ends.
	Leaving(s *Session)

	// Interest reports the first subscriber of a name, or that the last has gone. kind is
	// SUBSCRIBE, PSUBSCRIBE or SSUBSCRIBE. It must not block.
	Interest(kind command.ID, name string, wanted bool)
	// Recount reports every other change of the number of a name's subscribers. It must not block.
	Recount(kind command.ID, name string, subscribers int)

	// These may block for a bounded time. MaySubscribe returns the error for a subscription or for PUBSUB, or "".
	MaySubscribe(s *Session, args [][]byte) (refusal string)
	// Subscribed and Unsubscribed return once all that was reported is in effect. The first returns the error if one of
	// some names could not be subscribed to.
	Subscribed(kind command.ID, names []string) (refusal string)
	Unsubscribed()
	// AnswerPubSub returns the encoded reply to a subcommand of PUBSUB, or nil if this server's own is right.
	AnswerPubSub(id command.ID, args [][]byte) []byte
}

// LoopIndex returns the number of the session's event loop. Sessions without one are spread over as
// many numbers as Options.Loops says.
func (s *Session) LoopIndex() int { return s.deferred.loopIndex }

// WantsOtherDatabase reports whether the session's last SELECT named another database than its own. That
// was refused, for whatever reason, but the client may not have looked.
func (s *Session) WantsOtherDatabase() bool { return s.deferred.otherDB }

func (s *Session) noteDatabase(cmd *command.Command, args [][]byte) {
	switch {
	case cmd == nil:
	case cmd.ID == command.Select && len(args) == 2:
		s.deferred.otherDB = string(args[1]) != s.DB().String() || s.deferred.otherDB && s.multi != nil
	case cmd.ID == command.Reset:
		s.deferred.otherDB = false
	}
}

// Now returns when the current pass began.
func (s *Session) Now() time.Time { return s.now }

// Adopt moves an outgoing connection to the event loop of that index, which calls ready whenever it
// can be read, or written again after a short write. Read and Write never block: they return
// less, or nothing, without an error. Their calls and that of Close must not overlap. Adopt
// returns nil and leaves the connection alone if there are no loops or it is not plain TCP.
func (s *Server) Adopt(loopIndex int, conn net.Conn, ready func()) io.ReadWriteCloser {
	s.mu.Lock()
	ln := s.listener
	s.mu.Unlock()
	return adopt(ln, loopIndex, conn, ready)
}

// Subscribers counts the subscriptions that a message on a channel would reach, and their
// distinct names.
func (s *Server) Subscribers(channel []byte, shard bool) (subscriptions, names int) {
	h := &s.hub
	if h.listening.Load() == 0 {
		return 0, 0
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if shard {
		n := len(h.names[onShard][string(channel)])
		return n, min(n, 1)
	}
	subscriptions = len(h.names[onChannel][string(channel)])
	names = min(subscriptions, 1)
	for pattern, all := range h.names[onPattern] {
		if matchName(pattern, string(channel)) {
			subscriptions, names = subscriptions+len(all), names+1
		}
	}
	return subscriptions, names
}

// Forward pushes an encoded message to the subscribers of exactly one name; see Relay.Interest.
func (s *Server) Forward(kind command.ID, name, msg []byte) {
	s.hub.mu.RLock()
	defer s.hub.mu.RUnlock()
	t := subscribing[kind].topic
	s.pushToAll(s.hub.names[t][string(name)], t, "", "", msg) // no feed is here, so the name does not matter
}

// CloseSubscribers ends the sessions that subscribe to a name, after their replies.
func (s *Server) CloseSubscribers(kind command.ID, name string) {
	s.hub.mu.RLock()
	sessions := slices.Collect(maps.Keys(s.hub.names[subscribing[kind].topic][name]))
	s.hub.mu.RUnlock()

	for _, c := range sessions {
		c.interrupt(stopDrain)
	}
}

// subscribesTo has the command for each kind of topic.
var subscribesTo = [topics]command.ID{onChannel: command.Subscribe, onShard: command.SSubscribe, onPattern: command.PSubscribe}

// interest calls Relay.Interest. h.mu is held.
func (h *hub) interest(t topic, name string, wanted bool) {
	if h.relay != nil {
		h.relay.Interest(subscribesTo[t], name, wanted)
	}
}

// recount calls Relay.Recount. h.mu is held.
func (h *hub) recount(t topic, name string) {
	if h.relay != nil {
		h.relay.Recount(subscribesTo[t], name, len(h.names[t][name]))
	}
}

// awaitUpstream lets the session's new subscriptions begin once the upstream has them, or ends them if that refuses one. Until
// then they get no messages, which would otherwise follow the error.
func (s *Session) awaitUpstream(t topic, fresh []string) (refusal string) {
	refusal = s.srv.o.Relay.Subscribed(subscribesTo[t], fresh)

	h := &s.srv.hub
	h.mu.Lock()
	defer h.mu.Unlock()

	for _, name := range fresh {
		if refusal != "" {
			h.drop(s, t, name)
		} else if _, has := s.subs.of[t][name]; has {
			h.names[t][name][s] = true
		}
	}

	return refusal
}

// loginElsewhere is login by Options.Login. A user of that name here contributes only rules; other
// users get all but the administrative commands.
func (s *Session) loginElsewhere(name, password string) (u *acl.User, refusal string) {
	u = s.srv.users.Get(name)
	if u == nil || name == acl.DefaultName && !s.srv.grantsDefault(password) {
		guests := acl.New()
		_ = guests.Set(name, []string{"on", "~*", "&*", "+@all", "-@admin"}) // a bad name leaves u nil
		u = guests.Get(name)
	}
	if u == nil || !u.Rules().On() {
		return nil, errWrongPass
	}
	ok, refusal := s.srv.o.Login(s, name, password)
	if !ok {
		return nil, cmp.Or(refusal, errWrongPass)
	}
	return u, ""
}

// grantsDefault reports whether the configuration speaks of the user "default" who signs in
// elsewhere with a password: by rules for that name, or by that very password. The built-in rules,
// which allow everything, are not meant for another server's user.
func (s *Server) grantsDefault(password string) bool {
	r := s.users.Default().Rules()
	return s.users.NamesDefault() || !r.NoPass() && r.Login([]byte(password))
}

// EachSubscription calls fn for every subscription of every session; kind is as for Relay.Interest.
// fn must not block.
func (s *Server) EachSubscription(fn func(session *Session, kind command.ID, name string)) {
	s.hub.mu.RLock()
	defer s.hub.mu.RUnlock()
	for t, names := range s.hub.names {
		for name, sessions := range names {
			for session := range sessions {
				fn(session, subscribesTo[t], name)
			}
		}
	}
}

// ShedStalled closes the sessions that read nothing while the budget is used up, until ctx ends.
// Otherwise a paused session would keep its replies until the write timeout.
func (s *Server) ShedStalled(ctx context.Context, every time.Duration) {
	var unread map[*Session]progress
	await.Every(ctx, every, func() {
		if s.budget.held.Load() > s.budget.limit/8*7 {
			unread = s.closeStalled(nil, unread)
		} else {
			unread = nil
		}
	})
}

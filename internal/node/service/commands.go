package service

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Caller is the session that a command came from. A service may keep it until the session is closed,
// and then sees its current user and database.
type Caller = server.Client

// Handler appends the reply to a client's command, and may wait. The server has resolved the
// subcommand, and checked the arity and the user's right to the command. args are valid until it returns.
type Handler func(c Caller, cmd *command.Command, args [][]byte, w *resp.Writer)

// LoopHandler is a Handler that is first tried on an event loop, without mayWait. If it would have to
// wait there, it writes nothing and returns false, and is called again on a worker.
type LoopHandler func(c Caller, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool)

// MemberHandler is the Handler of an internal command, from a node that has proved the cluster secret.
type MemberHandler func(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer)

// MemberLoopHandler is the LoopHandler of an internal command.
type MemberLoopHandler func(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool)

// Operator registers a subcommand of RING. answer gets the words after the subcommand's name, and
// returns what controlapi.WriteOutcome takes.
func (r *Registry) Operator(id command.ID, answer func(c Caller, args []string) (any, error)) {
	r.Command(func(c Caller, _ *command.Command, args [][]byte, w *resp.Writer) {
		words := make([]string, len(args)-2)
		for i, arg := range args[2:] {
			words[i] = string(arg)
		}

		reply, err := answer(c, words)
		controlapi.WriteOutcome(w, reply, err)
	}, id)
}

// Command registers commands of clients. The handler of a command also gets those of its subcommands
// that have none of their own.
func (r *Registry) Command(h Handler, ids ...command.ID) {
	r.LoopCommand(func(c Caller, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) bool {
		if mayWait {
			h(c, cmd, args, w)
		}
		return mayWait
	}, ids...)
}

// LoopCommand is Command for commands that are too frequent to be handed to a worker each time.
func (r *Registry) LoopCommand(h LoopHandler, ids ...command.ID) {
	for _, id := range ids {
		if r.clients[id] != nil {
			panic("service: two handlers for " + command.ByID(id).Name)
		}
		r.clients[id] = h
	}
}

// MemberCommand registers internal commands.
func (r *Registry) MemberCommand(h MemberHandler, ids ...command.ID) {
	r.MemberLoopCommand(func(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) bool {
		if mayWait {
			h(from, cmd, args, w)
		}
		return mayWait
	}, ids...)
}

// MemberLoopCommand is LoopCommand for internal commands.
func (r *Registry) MemberLoopCommand(h MemberLoopHandler, ids ...command.ID) {
	for _, id := range ids {
		if r.members[id] != nil {
			panic("service: two handlers for " + command.ByID(id).Name)
		}
		r.members[id] = h
	}
}

// Handles reports whether a command has a handler of its own; for an internal one, a MemberHandler.
func (r *Registry) Handles(cmd *command.Command) bool {
	if cmd.Flags.Has(command.Internal) {
		return r.members[cmd.ID] != nil
	}
	return r.clients[cmd.ID] != nil
}

// Execute is the LoopHandler of all commands.
func (r *Registry) Execute(c Caller, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	h := r.clients[cmd.ID]
	if h == nil && cmd.Parent != nil {
		h = r.clients[cmd.Parent.ID]
	}
	if h != nil {
		return h(c, cmd, args, w, mayWait)
	}

	if mayWait {
		NotServed(cmd, w)
	}
	return mayWait
}

// ExecuteMember is the MemberLoopHandler of all commands. Whoever calls it has checked the sender's proof.
func (r *Registry) ExecuteMember(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	if h := r.members[cmd.ID]; h != nil {
		return h(from, cmd, args, w, mayWait)
	}

	if mayWait {
		w.Error("ERR unknown command '" + cmd.Name + "'")
	}
	return mayWait
}

// NotServed appends the error for a command of the table that no service answers.
func NotServed(cmd *command.Command, w *resp.Writer) {
	w.Error("ERR command '" + cmd.Name + "' is not served by a node")
}

package node

import (
	"strings"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/resp"
)

// Refuses answers a command with an error, and says so, if it may write while the
// cluster stops.
func (n *Node) Refuses(cmd *command.Command, w *resp.Writer) bool {
	return n.control.Frozen() && refuseWrite(cmd, w)
}

func refuseWrite(cmd *command.Command, w *resp.Writer) bool {
	write := cmd.Flags.Has(command.Write) && !cmd.Flags.Has(command.Internal) || cmd.ID == command.Eval || cmd.ID == command.EvalSHA
	if write {
		w.Error("CLUSTERDOWN The cluster is stopping and only accepts read commands")
	}
	return write
}

// shutdownCommand executes SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [ABORT]. Without a
// word it is the stop that SIGTERM is. NOW hands the slots over at once, without
// their content. SAVE is one to come back from at once: the slots are not handed
// over, and the entries stay in their file. NOSAVE leaves none. Success has no reply, as in Redis: the connection ends.
func (n *Node) shutdownCommand(s Session, args [][]byte, w *resp.Writer) {
	seen := map[string]bool{}
	for _, a := range args[1:] {
		word := strings.ToLower(string(a))
		switch word {
		case "nosave", "save", "now", "force", "abort":
			seen[word] = true
		default:
			w.Error("ERR syntax error")
			return
		}
	}
	switch {
	case seen["abort"] && len(seen) > 1, seen["save"] && seen["nosave"]:
		w.Error("ERR syntax error")
	case seen["abort"]:
		w.Error("ERR No shutdown in progress.")
	case n.o.OnShutdown == nil:
		w.Error("ERR this node belongs to another program, which has to end it")
	case seen["save"] && n.o.Engine.File == "":
		w.Error("ERR there is no file to save the entries in: set data-dir or warm-dir")
	default:
		if seen["save"] {
			n.Stay()
		}
		if seen["now"] {
			n.Hurry()
		}
		if seen["nosave"] {
			n.ForgetEntries()
		}
		n.log.Info("shutdown requested by a client")
		s.CloseAfterReply()
		n.shutdown("SHUTDOWN")
	}
}

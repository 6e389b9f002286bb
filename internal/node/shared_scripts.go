package node

import (
	"github.com/ringcache/ringcache/internal/node/scriptshare"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// openScripts connects the node with package scriptshare, if its Scripts can be shared.
func (n wiring) openScripts() service.Service {
	scripts, ok := n.o.Scripts.(scriptshare.Scripts)
	if !ok || n.o.Single {
		return service.Func(func(*service.Registry) {})
	}

	n.scripts = scriptshare.New(n.ctx, scriptshare.Options{
		Self: n.id, Scripts: scripts, Members: n.asker, View: n.View, Features: n.Features, Go: n.wg.Go,
	})
	return n.scripts
}

// prepareScripts gets what a command needs of scripts before its slot is locked. It may wait.
func (n *Node) prepareScripts(cmd *command.Command, args [][]byte) {
	if (cmd.ID == command.Eval || cmd.ID == command.EvalRO) && n.o.Scripts != nil {
		n.compileScript(args[1])
	}
	n.scripts.Fetch(n.scripts.Lacking(nil, cmd, args))
}

// fetchScriptsOf does the same for a transaction. It compiles nothing, since that may yet be aborted.
func (n *Node) fetchScriptsOf(t Transaction) {
	var lacking []string
	for i := range t.Len() {
		cmd, args := t.Command(i)
		lacking = n.scripts.Lacking(lacking, cmd, args)
	}
	n.scripts.Fetch(lacking)
}

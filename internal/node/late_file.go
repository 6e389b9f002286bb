package node

// A single node may serve while the server that it replaces still has the data directory: see StandIn.AwaitDir.

// takeFileLate waits for the directory, and makes the warm file this node's own. Whatever the other
// server has saved there would undo the changes of this node's clients.
func (n *Node) takeFileLate() {
	if !n.o.StandIn.AwaitDir(n.ctx) {
		return
	}

	// A node that has failed to start has changed nothing, so the other's keys are still right.
	if n.ctx.Err() != nil && !n.active.Load() {
		return
	}

	file := n.o.Engine.File
	if err := n.eng.TakeFile(); err != nil {
		n.log.Error("cannot take over the file of the other server: the keys will be lost at a stop", "error", err,
			"advice", "remove "+file+", or a later start may bring old keys back")
		return
	}

	n.log.Warn("the other server has left the directory: discarded its older keys, and will save there at a stop", "file", file)
}

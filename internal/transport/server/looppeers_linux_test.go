package server

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// countingNode answers each command with its number. DBSIZE holds the loop up until release.
type countingNode struct {
	*fakeNode
	count int64
}

func (n *countingNode) Exec(c Client, cmd *command.Command, _ [][]byte, w *resp.Writer, _ bool) bool {
	switch cmd.ID {
	case command.RCAuth:
		c.SetPeer(true)
	case command.DBSize:
		n.entered <- struct{}{}
		<-n.release
		n.count = 0
	}

	n.count++
	w.Int(n.count)
	return true
}

func TestProbeWaitedBehindAllClients(t *testing.T) {
	node := &countingNode{fakeNode: newFakeNode()}
	s, _ := start(t, Options{Handler: node, IO: IOEpoll, Loops: 1})
	peer := dial(t, s)
	peer.ask("RC.AUTH ok", "1")

	clients := make([]*peerConn, 3*maxBatch)
	for i := range clients {
		clients[i] = dial(t, s)
		clients[i].ask("PING", "PONG")
	}

	dial(t, s).send("DBSIZE\r\n")
	<-node.entered
	for _, c := range clients {
		c.send("GET k\r\n")
	}
	peer.send("RC.PING\r\n")
	close(node.release)

	if turn, err := peer.value(); err != nil || turn.Int > 2*maxBatch {
		t.Errorf("the peer had turn %d among %d clients: %v", turn.Int, len(clients), err)
	}
}

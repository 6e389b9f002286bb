package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// scriptedNode is a cluster of one node, which gives every DEL the same reply, or closes the connection for "".
type scriptedNode struct {
	addr    string
	deletes atomic.Int64
}

func startScriptedNode(t *testing.T, reply string) *scriptedNode {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	n := &scriptedNode{addr: listener.Addr().String()}

	var running sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})

	running.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			running.Go(func() { n.serve(conn, reply) }) // ends when the client closes
		}
	})

	return n
}

func (n *scriptedNode) serve(conn net.Conn, reply string) {
	defer conn.Close()
	host, port, _ := net.SplitHostPort(n.addr)
	in := bufio.NewReader(conn)

	for {
		var count int
		if _, err := fmt.Fscanf(in, "*%d\r\n", &count); err != nil {
			return
		}

		// No argument here has a line break, so each takes two lines.
		lines := make([]string, 2*count)
		for i := range lines {
			lines[i], _ = in.ReadString('\n')
		}

		answer := "-ERR unknown command\r\n"
		switch strings.TrimSpace(lines[1]) {
		case "auth":
			answer = "+OK\r\n"
		case "cluster":
			answer = fmt.Sprintf("*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n+%s\r\n:%s\r\n", host, port)
		case "del":
			n.deletes.Add(1)
			answer = reply
		}

		if _, err := io.WriteString(conn, answer); err != nil || answer == "" {
			return
		}
	}
}

// The judge lets a failed call run once. A client that repeated it would be taken for a fault of the cache.
func TestNoDoorRepeatsACall(t *testing.T) {
	for _, reply := range []string{"-TRYAGAIN later\r\n", "-CLUSTERDOWN now\r\n", ""} {
		n := startScriptedNode(t, reply)
		doors := openDoors(n.addr, []string{n.addr})
		t.Cleanup(doors.close)

		for _, d := range []*door{doors.proxy, doors.cluster, doors.sleepers[0]} {
			c := &call{verb: end}
			d.send(t.Context(), "key", c)

			if sent := n.deletes.Swap(0); sent != 1 || c.failure == "" {
				t.Errorf("after %q, the %s has sent DEL %d times; its outcome is %s", reply, d.name, sent, c.outcome())
			}
			if knowsNode := c.node == 0; knowsNode != (d != doors.proxy) {
				t.Errorf("the %s says that DEL went to node %d", d.name, c.node)
			}
		}
	}
}

func TestTheProxysErrorNamesTheNode(t *testing.T) {
	n := startScriptedNode(t, "-RCUNAVAILABLE 127.0.0.1:2: no answer within the deadline\r\n")
	doors := openDoors(n.addr, []string{"127.0.0.1:1", "127.0.0.1:2"})
	t.Cleanup(doors.close)

	c := &call{verb: end}
	doors.proxy.send(t.Context(), "key", c)
	if c.node != 1 {
		t.Errorf("%s is blamed on node %d", c.outcome(), c.node)
	}
}

func TestOnlyAKeysOwnWholeValueIsRecognized(t *testing.T) {
	value := encode("sess:1", 12)
	if got := decode("sess:1", value); got != 12 {
		t.Errorf("version 12 is read as %d", got)
	}

	for _, wrong := range []string{"", value[:len(value)-1], encode("sess:2", 12), value[:100] + encode("sess:1", 13)[100:]} {
		if got := decode("sess:1", wrong); got != garbage {
			t.Errorf("%q is read as version %d", wrong, got)
		}
	}
}

func TestRepliesOfHashesAndCountersAreReadAsVersions(t *testing.T) {
	const hash, counter = hashPrefix + "1", counterPrefix + "1"

	for _, c := range []struct {
		key   string
		verb  verb
		reply any
		want  version
	}{
		{hash, read, []any{hash, encode(hash, 3)}, 3},
		{hash, read, []any{nil, nil}, none},
		{hash, read, []any{nil, encode(hash, 3)}, garbage},
		{hash, read, []any{hash, nil}, garbage},
		{counter, read, "7", 7},
		{counter, count, int64(7), 6},
		{counter, count, int64(1), none},
		{"sess:1", read, "7", garbage},
	} {
		got := &call{verb: c.verb}
		readReply(c.key, got, c.reply)
		if (got.saw != c.want) || (got.found != (c.want != none)) {
			t.Errorf("%v of %s with the reply %v is read as version %d, want %d", c.verb, c.key, c.reply, got.saw, c.want)
		}
	}
}

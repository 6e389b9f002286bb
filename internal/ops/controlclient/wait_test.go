package controlclient

import (
	"bufio"
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// serveStatus answers HELLO, and every RING STATUS with one reply.
func serveStatus(conn net.Conn, reply []byte) {
	defer conn.Close()

	for lines := bufio.NewScanner(conn); lines.Scan(); {
		switch strings.ToUpper(lines.Text()) {
		case "HELLO":
			_, _ = conn.Write([]byte("%1\r\n$5\r\nproto\r\n:3\r\n"))
		case "STATUS":
			_, _ = conn.Write(reply)
		}
	}
}

func TestWaitFailedAtANodeThatHadJustWoken(t *testing.T) {
	var server sync.WaitGroup
	defer server.Wait()

	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()

	var status resp.Writer
	controlapi.Write(&status, controlapi.Status{Members: 3})
	server.Go(func() {
		reply := []byte("-TRYAGAIN this connection is older than a failover of this node\r\n")
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			serveStatus(conn, reply)
			reply = status.Buf
		}
	})

	c, err := NewClient(respclient.Options{}, ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	s, err := c.Wait(ctx, time.Millisecond, func(*controlapi.Status) string { return "" }, nil)
	if err != nil || s.Members != 3 {
		t.Errorf("%d members, %v", s.Members, err)
	}
}

package server

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnixSocketIsPlainBesideTLS(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket must be short
	for _, io := range []string{IOStd, IOAuto} {
		ln, err := net.Listen("unix", io)
		if err != nil {
			t.Fatal(err)
		}
		ln.(*net.UnixListener).SetUnlinkOnClose(false)
		s, _ := start(t, Options{IO: io, TLS: anyClientsTLS(t), Password: "pw", MoreListeners: []net.Listener{ln}})

		conn, err := net.Dial("unix", io)
		if err != nil {
			t.Fatal(err)
		}
		c := wrap(t, conn)
		c.ask("GET k", "-NOAUTH Authentication required.")
		c.ask("AUTH pw", "OK")
		if info := c.try("CLIENT INFO"); !strings.Contains(info, " addr="+io+":0 ") || !strings.Contains(info, " flags=U ") {
			t.Errorf("%s: %s", io, info)
		}

		if err := s.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.ended()
		if _, err := net.Dial("unix", io); err == nil {
			t.Errorf("%s: the socket accepts after the drain", io)
		}
	}
}

func TestIdleTimeoutSparesBusyClientsAndSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := newMemListener()
		start(t, Options{Listener: ln, IdleTimeout: 4 * time.Second})
		idle := ln.dial(t, local)
		busy := ln.dial(t, local)
		subscriber := ln.dial(t, local)
		subscriber.try("SUBSCRIBE news")

		for range 3 {
			pass(3 * time.Second)
			busy.ask("PING", "PONG")
		}

		idle.ended()
		subscriber.ask("QUIT", "OK")
	})
}

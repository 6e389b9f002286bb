package server

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

func TestAStrangerMayOnlyProveTheSecret(t *testing.T) {
	for name, request := range map[string]string{
		"a read":             "GET k",
		"a pipeline":         "GET a\r\nGET b",
		"a login":            "AUTH default anything",
		"a login by HELLO":   "HELLO 3 AUTH default anything",
		"RESET":              "RESET",
		"an unknown command": "NOPE",
		"an internal one":    "RC.PING",
		"a large value":      "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\n" + strings.Repeat("v", 10),
	} {
		t.Run(name, func(t *testing.T) {
			denied := make(chan net.Addr, 1)
			ln := newMemListener()
			s, _ := start(t, Options{Listener: ln, HasSecret: true, Denied: func(remote net.Addr) { denied <- remote }})

			c := ln.dial(t, remote(1))
			c.ask("RC.HELLO 1 c n nonce", "rc.hello")
			c.ask(request, "-"+errProtected)
			c.ended()

			if (s.Stats().Rejected != 1) || (len(denied) != 1) {
				t.Errorf("counted %d refusals and reported %d, want one of each", s.Stats().Rejected, len(denied))
			}
		})
	}
}

func TestAMemberPassesProtectedModeAndASilentStrangerIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := newMemListener()
		s, _ := start(t, Options{Listener: ln, HasSecret: true})
		defer s.Close()

		member := ln.dial(t, remote(1))
		member.ask("RC.AUTH ok", "OK")

		silent := ln.dial(t, remote(2))
		silent.expect("-" + errProtected)
		silent.ended()

		member.ask("RC.PING\r\nPING", "PONG", "PONG")
	})
}

// boundListener pretends to listen on an IP address.
type boundListener struct {
	*memListener
	at net.Addr
}

func (l boundListener) Addr() net.Addr { return l.at }

func TestOnlyAMemberBoundToOneAddressAdmitsThatAddress(t *testing.T) {
	for name, c := range map[string]struct {
		bound, from net.Addr
		hasSecret   bool
		want        string
	}{
		"its own machine":  {remote(1), remote(1), true, "PONG"},
		"another machine":  {remote(1), remote(2), true, "-" + errProtected},
		"every interface":  {&net.TCPAddr{IP: net.IPv6unspecified}, remote(1), true, "-" + errProtected},
		"a node by itself": {remote(1), remote(1), false, "-" + errProtected},
	} {
		t.Run(name, func(t *testing.T) {
			ln := newMemListener()
			start(t, Options{Listener: boundListener{ln, c.bound}, HasSecret: c.hasSecret})

			client := ln.dial(t, c.from)
			if c.hasSecret {
				client.ask("PING", c.want)
			} else {
				client.expect(c.want)
			}
		})
	}
}

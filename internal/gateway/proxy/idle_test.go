package proxy

import (
	"io"
	"strings"
	"testing"
	"time"
)

// isClosed reports whether the proxy has closed a connection on which nothing is to be read.
func (c *conn) isClosed() bool {
	check(c.t, c.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, err := c.Next()
	return err == io.EOF
}

func TestIdleTimeoutClosesWhomRedisCloses(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		staying := map[string]bool{
			"PING": false, "MULTI": false, "WATCH a": false, "HELLO 3; CLIENT TRACKING ON": false,
			"SUBSCRIBE a": true, "HELLO 3; PSUBSCRIBE a": true, "SSUBSCRIBE a": true,
		}
		clients := map[string]*conn{}
		for commands := range staying {
			clients[commands] = s.dial(p.Addr())
			clients[commands].do(commands)
		}

		<-time.After(time.Minute)
		busy := s.dial(p.Addr())
		busy.want("CONFIG GET timeout; CONFIG SET timeout -1; CONFIG SET timeout 2; CONFIG GET timeout", "[timeout 0]; -ERR CONFIG SET failed...; OK; [timeout 2]")
		for range 5 {
			<-time.After(time.Second)
			busy.want("CONFIG SET timeout 2", "OK")
		}
		for commands, stays := range staying {
			if clients[commands].isClosed() == stays {
				t.Errorf("%s: closed is %t", commands, stays)
			}
		}

		busy.want("CONFIG SET timeout 0", "OK")
		<-time.After(time.Minute)
		busy.want("MONITOR", "OK")
		p.srv.SetIdleTimeout(time.Second)
		<-time.After(time.Minute)
		if busy.isClosed() {
			t.Error("the monitor is closed")
		}
	})
}

func TestClientThatWaitsForItsReplyIsNotIdle(t *testing.T) {
	withFreezer(t, Options{Timeout: 10 * time.Second}, func(f *freezer) {
		f.proxy.srv.SetIdleTimeout(time.Second)
		c := f.dial()
		f.sim.Net.Pause("a", true)
		c.send(f.keys.Replace("GET $a"))

		<-time.After(3 * time.Second)
		f.sim.Net.Pause("a", false)
		c.expect(1, "A")
		<-time.After(time.Second / 2)
		c.want("PING", "PONG")
	})
}

func TestLeakedConnectionsLockedEverybodyOutUnnoticed(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		var log sharedLog
		var o Options
		o.Server.MaxClients = 3
		p := s.proxy("proxy", log.into(o))
		first := s.dial(p.Addr())
		s.dial(p.Addr())
		s.dial(p.Addr())

		for range 20 {
			refused, err := s.Net.Dialer("client")(t.Context(), p.Addr())
			check(t, err)
			if reply, _ := io.ReadAll(refused); !strings.Contains(string(reply), "max number of clients") {
				t.Fatalf("%q", reply)
			}
			refused.Close()
		}
		<-time.After(2 * time.Second)

		events := allText(s.Do("a", "RING", "EVENTS"))
		if log.count("refused=20") != 1 || strings.Count(events, "has refused 20 connections") != 1 || p.metric("rejected_connections_total") != 20 {
			t.Errorf("the log has %s and the events are %s", &log.text, events)
		}

		first.want("CONFIG SET timeout 1", "OK")
		<-time.After(2 * time.Second)
		s.dial(p.Addr()).want("PING", "PONG")
	})
}

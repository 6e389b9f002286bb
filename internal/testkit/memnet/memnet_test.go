package memnet

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhatBecomesOfAPacket(t *testing.T) {
	for name, tt := range map[string]struct {
		fault         func(n *Network, on bool)
		during, after int // packets that have arrived
	}{
		"no fault":        {func(*Network, bool) {}, 1, 1},
		"blocked":         {func(n *Network, on bool) { n.Block("a", "b", on) }, 0, 0},
		"the other way":   {func(n *Network, _ bool) { n.BlockOneWay("b", "a") }, 1, 1},
		"receiver paused": {func(n *Network, on bool) { n.Pause("b", on) }, 0, 1},
		"all lost":        {func(n *Network, _ bool) { n.Lose(100) }, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New()
			a := n.ListenGossip("a", netip.MustParseAddrPort("10.0.0.1:1"))
			b := n.ListenGossip("b", netip.MustParseAddrPort("10.0.0.2:1"))
			arrived := func() int {
				<-time.After(time.Second)
				return len(b.PacketCh())
			}
			tt.fault(n, true)
			_, _ = a.WriteTo([]byte("ping"), "10.0.0.2:1")
			during := arrived()
			tt.fault(n, false)
			if after := arrived(); during != tt.during || after != tt.after {
				t.Errorf("%s: %d packets during the fault and %d after it", name, during, after)
			}
		})
	}
}

func TestBytesWaitBehindABlockAndEndWithAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		n.Buffered = true
		ln := n.Listen("b", "b:1")
		go func() { // ends with the connection
			c, _ := ln.Accept()
			_, _ = io.Copy(c, c)
		}()
		dial := n.Dialer("a")
		c, err := dial(t.Context(), "b:1")
		if err != nil {
			t.Fatal(err)
		}
		n.Block("a", "b", true)
		time.AfterFunc(time.Minute, func() { n.Block("a", "b", false) })
		began, echo := time.Now(), make([]byte, 4)
		_, _ = c.Write([]byte("ping"))
		if _, err := io.ReadFull(c, echo); err != nil || string(echo) != "ping" || time.Since(began) != time.Minute+DefaultLatency {
			t.Errorf("%q after %v: %v", echo, time.Since(began), err)
		}

		n.Kill("b")
		if _, err := c.Read(echo); err == nil {
			t.Error("the connection has outlived its node")
		}
		if _, err := dial(t.Context(), "b:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling a killed node: %v", err)
		}
		n.Blackhole("b:1", true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := dial(ctx, "b:1"); !errors.Is(err, context.DeadlineExceeded) || n.Dials("b:1") != 3 {
			t.Errorf("dialling a black hole: %v, %d dials", err, n.Dials("b:1"))
		}
	})
}

package cli

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestWaitReturnedBeforeTheRestartedNodeHadJoined(t *testing.T) {
	addrs, nodes := twoNodes(t)
	wait := func(code int, args string) (stdout, stderr string) {
		return runTo(t, code, command(t, nil, strings.Fields("cluster wait --healthy --addr "+addrs[0]+" "+args)...))
	}
	nodes[1].stop(t, syscall.SIGTERM)
	wait(exitOK, "--absence 0")
	_, stderr := wait(exitOK, "--timeout 6s")
	contains(t, stderr, "warning: "+addrs[1]+" went ")

	waiting := command(t, nil, "cluster", "wait", "--healthy", "--absence", "1h", "--addr", addrs[0])
	var out written
	waiting.Stdout = &out
	if err := waiting.Start(); err != nil {
		t.Fatal(err)
	}
	start(t, command(t, nil, "serve", "--addr", addrs[1], "--max-memory", "16mb", "--seeds", addrs[0]))
	if err := waiting.Wait(); err != nil || !strings.HasPrefix(out.String(), "ok  2 nodes") {
		t.Fatalf("%q, %v", out.String(), err)
	}

	clusterCmd(t, addrs[0], "drain", addrs[1])
	if stdout, stderr := wait(exitOK, "--absence 1h"); !strings.HasPrefix(stdout, "ok  1 node  ") || stderr != "" {
		t.Errorf("after a removal: %q, %q", stdout, stderr)
	}
}

// refillingMember plays a healthy cluster whose replicas are complete from the third look on.
func refillingMember(ln net.Listener) (looks int) {
	conn, err := ln.Accept()
	if err != nil {
		return 0
	}
	defer conn.Close()

	for lines := bufio.NewScanner(conn); lines.Scan(); {
		w := resp.Writer{Proto: 3}
		switch lines.Text() {
		case "HELLO":
			controlapi.Write(&w, struct{}{})
		case "STATUS":
			controlapi.Write(&w, controlapi.Status{State: controlapi.StateOK})
		case "NODES":
			looks++
			self := controlapi.Node{Addr: ln.Addr().String(), Answers: true, State: "active"}
			self.Figures.CopiesMissing = 3 - looks
			controlapi.Write(&w, []controlapi.Node{self, {Health: "dead"}})
		}
		_, _ = conn.Write(w.Buf) // the command fails without it
	}

	return looks
}

func TestWaitReturnedBeforeTheReplicasWereComplete(t *testing.T) {
	for flag, want := range map[string]int{"--healthy": 0, "--replicated": 3} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ln.Close() })

		looks := make(chan int, 1)
		go func() { looks <- refillingMember(ln) }() // ends with the command
		clusterCmd(t, ln.Addr().String(), "wait", flag)
		if got := <-looks; got != want {
			t.Errorf("%s has looked at the replicas %d times, want %d", flag, got, want)
		}
	}
}

func TestStatusHasALineForEachTrouble(t *testing.T) {
	var out strings.Builder
	statusTable(&out, controlapi.Status{State: controlapi.StateOK, Fading: controlapi.Fading{Slots: 12, AgeingSlots: 3},
		Losses:  []controlapi.Loss{{Keys: 500, Addrs: []string{"a:1"}, Text: "their node failed"}},
		Links:   []controlapi.LinkSummary{{Name: "north", State: controlapi.LinkUp}, {Name: "west", State: controlapi.LinkDown, HeardMS: 20_100, OwedKeys: 7, Problem: "refused"}},
		Finding: controlapi.Finding{Rule: "out", Level: "critical", Title: "a:1 is out"}})
	contains(t, out.String(), "state\tok\nfinding\tcritical: a:1 is out\n\tthe state is ok because all slots are served, but", "0 misses/s\n", "fading\t12 slots", "fading\t3 slots", "lost\t500 keys on a:1, last at ",
		": their node failed\nlink\twest is down, not heard for 20s; it is owed 7 keys: refused\nmembers")
}

func TestStatusOfANodeThatHasJustStartedHasNoFinding(t *testing.T) {
	var out strings.Builder
	statusTable(&out, controlapi.Status{Cluster: "shop", State: controlapi.StateOK,
		Finding: controlapi.Finding{Rule: "unknown", Level: "info", Title: "There are no figures for this time"}})
	contains(t, out.String(), "cluster\tshop\nstate\tok\n")
}

func TestStatusGivesTheMeasuredCopies(t *testing.T) {
	var out strings.Builder
	statusTable(&out, controlapi.Status{Copies: controlapi.Copies{CopiedKeys: 1, MeasuredKeys: 4, CopiedReads: 9, MeasuredReads: 10}})
	contains(t, out.String(), "copies\t25.0% of the keys and 90.0% of the reads have one\n")
}

func TestStatusWasSilentAboutARefill(t *testing.T) {
	var out strings.Builder
	statusTable(&out, controlapi.Status{Copies: controlapi.Copies{RefillKeys: 4000, RefillLeftKeys: 3000, RefillRate: 40}})
	contains(t, out.String(), "refill\t25% of 4000 keys, about 1m15s left\n")
}

func TestCommandWaitedWithoutAWord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		line := newProgress(&out, "", "")
		for second := range 20 {
			line.waiting(fmt.Sprint("second ", second))
			<-time.After(time.Second)
		}

		if want := "waiting: second 3\nwaiting: second 18\n"; out.String() != want {
			t.Errorf("a log gets %q, want %q", out.String(), want)
		}
	})
}

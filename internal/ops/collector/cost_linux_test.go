package collector

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	costVariable = "RINGCACHE_HISTORY_COST"
	costMembers  = 100
)

// TestCostOfLooking measures the cost of history. This process gathers from simulated members,
// which listen on sockets in a second one.
func TestCostOfLooking(t *testing.T) {
	switch os.Getenv(costVariable) {
	case "":
		t.Skip("set " + costVariable)
	case "members":
		serveMembers(t)
		return
	}
	others := exec.Command(os.Args[0], "-test.run=^TestCostOfLooking$")
	others.Env = append(os.Environ(), costVariable+"=members")
	in, _ := others.StdinPipe()
	out, _ := others.StdoutPipe()
	if err := others.Start(); err != nil {
		t.Fatal(err)
	}
	defer others.Wait()
	defer in.Close()
	line, _ := bufio.NewReader(out).ReadString('\n')
	addrs, conns := strings.Fields(line), map[string]*respclient.Conn{}
	for _, addr := range addrs {
		c, err := respclient.Dial(t.Context(), addr, respclient.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		conns[addr] = c
	}
	s := simulated(t.Context(), addrs, 0, 30*minute, func(ctx context.Context, addr string, command []byte) (resp.Value, error) {
		return conns[addr].Do(ctx, command)
	})
	go s.Run()
	await.Sleep(t.Context(), 2*time.Second)
	held, began := heap(), time.Now()
	text, _ := s.encodedClusterReport(0)
	t.Logf("the first picture of %d members takes %v, and has %d KB", len(addrs), time.Since(began), len(text)/1000)
	t.Logf("the gatherer holds %d KiB", (heap()-held)>>10)
	if p, _ := s.ClusterReport(0); p.TopFinding.Rule != "ok" || p.Total.Commands < costMembers*2e4 {
		t.Errorf("%+v, %+v", p.TopFinding, p.Total)
	}
}

func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// serveMembers prints their addresses, and serves until its input ends.
func serveMembers(t *testing.T) {
	listeners, addrs := make([]net.Listener, costMembers), make([]string, costMembers)
	for i := range listeners {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners[i], addrs[i] = l, l.Addr().String()
	}
	for i, l := range listeners {
		s := simulated(t.Context(), addrs, i, 30*minute, func(context.Context, string, []byte) (resp.Value, error) { return resp.Value{}, net.ErrClosed })
		go s.Run()
		go func() {
			c, err := l.Accept()
			for buf, chunk := []byte{}, make([]byte, 4096); err == nil; {
				args, n, _ := new(resp.ReplyParser).Next(buf, nil)
				var w resp.Writer
				switch {
				case n == 0:
					n, err = c.Read(chunk)
					buf = append(buf, chunk[:n]...)
					continue
				case args.Elems[0].Text() == "RC.RING":
					s.Serve(words(args), &w, true)
				default:
					w.Simple("OK")
				}
				buf = buf[n:]
				_, err = c.Write(w.Buf)
			}
		}()
	}
	fmt.Println(strings.Join(addrs, " "))
	_, _ = io.Copy(io.Discard, os.Stdin)
}

package interop

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// earlierProxyEnv names another executable, whose proxy gets the same requests.
const earlierProxyEnv = "INTEROP_EARLIER_PROXY"

// Proxies side by side in front of one cluster, of which a node freezes until it is replaced.
func TestProxyDrillFrozenNodeOnASharedConnection(t *testing.T) {
	nodes, _ := proxyDrill(t, 3)
	frozen := nodes.procs[1]
	owners, err := slotOwners(frozen.Addr)
	if err != nil {
		t.Fatal(err)
	}
	isFrozen := func(key string) bool { return owners[slotOf(key)] == frozen.Addr }

	proxies := map[string][]string{
		"fail-fast auto": {binary, "--timeout=1s", "--fail-fast=auto"},
		"fail-fast off":  {binary, "--timeout=1s"},
	}
	if earlier := os.Getenv(earlierProxyEnv); earlier != "" {
		proxies["earlier"] = []string{earlier}
	}

	var group proc.Group
	defer group.Close()
	conns := map[string]net.Conn{}
	for name, command := range proxies {
		addr := freeAddr(t)
		memcached := freeAddr(t)
		args := append([]string{"proxy", "--addr", addr, "--memcached-addr", memcached, "--upstream", nodes.addrs()[0]}, command[1:]...)
		proxy, err := group.Start(t.Context(), proc.Spec{Binary: command[0], Addr: addr, Args: args, Count: "proxy serving"})
		if err != nil {
			t.Fatal(err)
		}
		nodes.await(waitLimit, "the proxy", func() error {
			if proxy.Counted() == 0 {
				return fmt.Errorf("it has printed: %s", proxy.Log())
			}
			return nil
		})
		conns[name+", RESP"] = connectTo(t, addr)
		conns[name+", memcached"] = connectTo(t, memcached)
	}

	frozen.Signal(syscall.SIGSTOP)
	var clients sync.WaitGroup
	for name, conn := range conns {
		clients.Go(func() { readPipelined(t, name, conn, isFrozen) })
	}
	clients.Wait()
}

// readPipelined sends 100 reads a second without waiting for replies, and logs how they fared. No key
// exists, so each reply is one line in both protocols.
func readPipelined(t *testing.T, name string, conn net.Conn, isFrozen func(key string) bool) {
	const reads = 2000
	const slow = 100 * time.Millisecond

	began := time.Now()
	sent := make(chan time.Time, reads)
	go func() { // ends with its reads
		tick := time.Tick(10 * time.Millisecond)
		for key := range reads {
			<-tick
			sent <- time.Now()
			fmt.Fprintf(conn, "get %d\r\n", key)
		}
	}()

	var waits []time.Duration // of reads for healthy nodes
	var lastSlow, lastFailed time.Duration
	var slowReads, failed, duringFreeze int
	replies := bufio.NewScanner(conn)
	for key := range reads {
		if !replies.Scan() {
			t.Errorf("%s: the connection has ended: %v", name, replies.Err())
			return
		}
		at := <-sent
		wait := time.Since(at)
		missed := replies.Text() == "END" || strings.HasPrefix(replies.Text(), "$-1")

		switch healthy := !isFrozen(strconv.Itoa(key)); {
		case healthy && !missed:
			t.Errorf("%s: key %d of a healthy node: %s", name, key, replies.Text())
		case healthy:
			waits = append(waits, wait)
			if wait > slow {
				slowReads++
				lastSlow = at.Sub(began)
			}
		case !missed:
			failed++
			lastFailed = at.Sub(began)
			duringFreeze = len(waits)
		}
	}
	if duringFreeze == 0 {
		t.Errorf("%s: no read has met the frozen node", name)
		return
	}

	slices.Sort(waits[:duringFreeze])
	t.Logf("%s: %d reads for the frozen node failed, until %.1f s; median of the others meanwhile %v; %d took over %v, the last at %.1f s",
		name, failed, lastFailed.Seconds(), waits[duringFreeze/2].Round(100*time.Microsecond), slowReads, slow, lastSlow.Seconds())
}

package interop

import (
	"bufio"
	"io"
	"net"
	"os/exec"
	"testing"
)

// The tests of this file are about an application with several proxies.

func TestSocketIOFoundOnlyTheClientsOfItsOwnMachine(t *testing.T) {
	t.Parallel()
	args := []string{"testdata/socketio.js", ioredis(t), npmModule(t, "socket.io", "4.8.4"), npmModule(t, "@socket.io/redis-adapter", "8.3.0"),
		npmModule(t, "socket.io-client", "4.8.4")}

	nodes := startCluster(t, 2)
	for range 3 {
		_, port, _ := net.SplitHostPort(startProxy(t, freeAddr(t), nodes, "--timeout", "1m").Addr)
		args = append(args, port)
	}

	drive(t, "node", args...)
}

// The workers prefer the proxy of the node that stops.
func TestStopOfANodeCutTheRequestsOfPredis(t *testing.T) {
	t.Parallel()
	needs(t, "php", "-r", "require 'Predis/autoload.php';")

	nodes := newCluster(t, "")
	proxies := []string{freeAddr(t), freeAddr(t)}
	for _, addr := range proxies {
		nodes.add("--proxy-addr", addr, "--close-port-first=on", "--timeout", "1m")
	}
	nodes.settled()

	var ends []func()
	for range 5 {
		ends = append(ends, startPredisWorker(t, proxies))
	}

	nodes.leave(nodes.procs[0])
	for _, end := range ends {
		end()
	}
}

func startPredisWorker(t *testing.T, proxies []string) (end func()) {
	worker := exec.CommandContext(t.Context(), "php", append([]string{"-d", "display_errors=1", "testdata/predis_requests.php"}, proxies...)...)
	input, err := worker.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := worker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}

	lines := bufio.NewReader(output)
	if first, _ := lines.ReadString('\n'); first != "working\n" {
		t.Fatalf("the worker says %q", first)
	}

	return func() {
		input.Close()
		rest, _ := io.ReadAll(lines)
		if err := worker.Wait(); err != nil || string(rest) != "fine\n" {
			t.Errorf("%v: %s", err, rest)
		}
	}
}

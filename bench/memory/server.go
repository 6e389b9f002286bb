package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// server is how to start and fill one kind of server.
type server struct {
	name    string
	command []string // with {port} and {mb}
	least   int      // MiB: the smallest limit that it takes, if above options.smallest
	speak   *protocol
}

// parseServer reads name[:memcached]=path,arg,arg...
func parseServer(s string) (server, error) {
	name, rest, _ := strings.Cut(s, "=")
	command := strings.Split(rest, ",")
	if name == "" || command[0] == "" || !strings.Contains(rest, "{port}") {
		return server{}, fmt.Errorf("%q is not name=path,args with {port} in the arguments", s)
	}
	name, proto, _ := strings.Cut(name, ":")
	speak, err := report.Choice(map[string]*protocol{"resp": redis, "memcached": memcached})(cmp.Or(proto, "resp"))
	return server{name: name, command: command, speak: speak}, err
}

// known returns the listed servers that are installed, and reports the others.
func known(list, binary string, stderr io.Writer) (found []server, err error) {
	choose := report.Choice(map[string]server{
		"ring-cache": {speak: redis, command: []string{binary, "serve", "--addr", "127.0.0.1:{port}", "--max-memory", "{mb}mb", "--log-level", "error"}},
		"redis":      {speak: redis, command: servers.Split("redis-server --port {port} --bind 127.0.0.1 --save '' --appendonly no --maxmemory {mb}mb")},
		"valkey":     {speak: redis, command: servers.Split("valkey-server --port {port} --bind 127.0.0.1 --save '' --appendonly no --maxmemory {mb}mb")},
		// memcached ignores -u unless it runs as root.
		"memcached": {speak: memcached, least: 2, command: servers.Split("memcached -l 127.0.0.1 -p {port} -U 0 -m {mb} -u root")},
	})
	for name := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		s, err := choose(name)
		if err != nil {
			return nil, fmt.Errorf("-servers: %w; use -server for others", err)
		}
		if _, err := exec.LookPath(s.command[0]); err != nil {
			fmt.Fprintf(stderr, "memory: %s is left out: %s is not in PATH\n", name, s.command[0])
			continue
		}
		s.name = name
		found = append(found, s)
	}
	return found, nil
}

// build makes the ring-cache binary of the checkout around this module.
func build(binary string) error {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/ringcache/ringcache").Output()
	if err != nil {
		return fmt.Errorf("looking for the checkout of ring-cache: %w; run this inside bench/, or give -ringcache", err)
	}
	cmd := exec.Command("go", "build", "-o", binary, "./cmd/ringcache")
	cmd.Dir = strings.TrimSpace(string(root))
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building ring-cache: %w\n%s", err, text)
	}
	return nil
}

// process is one running server and a connection to it.
type process struct {
	*proc.Process
	speak *protocol
	conn  *loadconn.Conn
}

// start runs the server with a limit of mib and returns when it answers.
func start(s server, mib int) (p *process, err error) {
	p = &process{speak: s.speak}
	if p.Process, err = servers.Start(servers.Replace(s.command, "{mb}", strconv.Itoa(mib))...); err != nil {
		return nil, err
	}
	time.Sleep(settleEvery) // an open port does not say that the server has started
	p.conn = loadconn.Dial(p.Addr)
	err = proc.Poll(context.Background(), ioTimeout, func(context.Context) error {
		_ = p.conn.TakeRefusal() // of a server that was still starting
		_, err := p.items()
		return err
	})
	if err != nil {
		p.stop()
	}
	return p, err
}

func (p *process) stop() {
	p.conn.Close()
	p.Kill()
}

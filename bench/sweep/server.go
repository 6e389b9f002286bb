package main

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// These are the kinds of node.
const (
	single = "single"
	member = "member"
)

const (
	connections          = 50 // for loads without pipelines
	pipelinedConnections = 8
	startTimeout         = 2 * time.Minute
)

const errNothingToDo = loadconn.Refusal("a null, zero or empty reply shows that there was nothing to do")

// server is a process with connections to it.
type server struct {
	*proc.Process
	name         string // a kind of node, or a peer with its version
	peer         bool
	oneProcessor bool
	conns        []*loadconn.Conn
	empty        int   // null, zero and empty replies so far
	holds        shape // what its keys are, or nothing after a load that writes
}

// batch is encoded commands that are sent at once.
type batch struct {
	bytes   []byte
	replies int
}

// startNode starts a single node, or the only member of a cluster.
func (o options) startNode(kind string, oneProcessor bool) (*server, error) {
	line := []string{"env", "-u", "GOMAXPROCS"}
	if oneProcessor {
		line = append(line, "GOMAXPROCS=1")
	}

	line = append(line, o.binary, "serve", "--addr", "127.0.0.1:{port}", "--max-memory", o.memory, "--max-value", "4mb")
	if kind == single {
		line = append(line, "--single")
	}

	s := &server{name: kind, oneProcessor: oneProcessor}
	return s, s.start(o.core, line...)
}

func (o options) startPeer(binary string) (*server, error) {
	s := &server{peer: true}
	if err := s.start(o.core, binary, "--bind", "127.0.0.1", "--port", "{port}", "--save", ""); err != nil {
		return s, err
	}

	info, err := s.ask("INFO", "server")
	fields := fleet.Fields(info)
	s.name = "Redis " + fields["redis_version"]
	if version := fields["valkey_version"]; version != "" {
		s.name = "Valkey " + version
	}
	return s, err
}

// startAll starts the peers, and a node of each kind for each value of oneProcessor. The caller stops
// them, also after an error.
func (o options) startAll(kinds []string, oneProcessor ...bool) (all []*server, err error) {
	for _, limited := range oneProcessor {
		for _, kind := range kinds {
			s, failed := o.startNode(kind, limited)
			all = append(all, s)
			err = cmp.Or(err, failed)
		}
	}

	for _, binary := range o.peers {
		s, failed := o.startPeer(binary)
		all = append(all, s)
		err = cmp.Or(err, failed)
	}
	return all, err
}

func stopAll(all []*server) {
	for _, s := range all {
		for _, c := range s.conns {
			c.Close()
		}
		if s.Process != nil {
			s.Kill()
		}
	}
}

// start returns when the server answers for keys.
func (s *server) start(core string, line ...string) (err error) {
	if core != "" {
		line = append([]string{"taskset", "-c", core}, line...)
	}
	if s.Process, err = servers.Start(line...); err != nil {
		return err
	}

	for range connections {
		c := loadconn.Dial(s.Addr)
		if c.Err != nil {
			return c.Err
		}
		s.conns = append(s.conns, c)
	}

	return proc.Poll(context.Background(), startTimeout, func(context.Context) error {
		_, err := s.ask("EXISTS", "key")
		return err
	})
}

// ask sends one command whose reply is a string or a number.
func (s *server) ask(args ...string) (string, error) {
	c := s.conns[0]
	reply := strings.TrimPrefix(c.Ask(args...), ":")
	if reply == "" {
		c.Fail(errNothingToDo)
	}

	err := c.Err
	_ = c.TakeRefusal()
	return reply, err
}

// send keeps one batch under way on each of so many connections. After a bad reply it goes on, so
// that none is left unread.
func (s *server) send(all []batch, width int, allowZero bool) (bad error) {
	width = min(width, len(all))
	before := s.empty

	for i := range len(all) + width {
		c := s.conns[i%width]
		if i >= width {
			s.empty += c.Skip(all[i-width].replies).Empty
			bad = cmp.Or(bad, c.TakeRefusal())
		}
		if i < len(all) {
			c.Send(all[i].bytes)
		}
		if c.Err != nil {
			return c.Err
		}
	}

	if bad == nil && s.empty > before && !allowZero {
		return errNothingToDo
	}
	return bad
}

// arrange sends commands that are not measured.
func (s *server) arrange(all []batch) error { return s.send(all, pipelinedConnections, true) }

func isBadReply(err error) bool { return errors.As(err, new(loadconn.Refusal)) }

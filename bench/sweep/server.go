package main

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// These are the kinds of node.
const (
	single = "single"
	member = "member"
)

const (
	connections          = 50 // for loads without pipelines
	pipelinedConnections = 8
)

const errNothingToDo = loadconn.Refusal("a null, zero or empty reply shows that there was nothing to do")

// server is a process with connections to it.
type server struct {
	*servers.Cache
	name         string // a kind of node, or a peer with its version
	peer         bool
	oneProcessor bool
	pool         *loadconn.Pool
	holds        shape // what its keys are, or nothing after a load that writes
}

// startNode starts a single node, or the only member of a cluster.
func (o options) startNode(kind string, oneProcessor bool) (*server, error) {
	options := servers.Options{Core: o.core, MemoryMiB: o.memoryMiB, Single: kind == single, Flags: []string{"--max-value", "4mb"}}
	options.Env = []string{"GOMAXPROCS="}
	if oneProcessor {
		options.Env = []string{"GOMAXPROCS=1"}
	}

	s := &server{name: kind, oneProcessor: oneProcessor}
	return s, s.start(o.own, options)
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

	for _, peer := range o.peers {
		s := &server{name: peer.Name, peer: true}
		all = append(all, s)
		err = cmp.Or(err, s.start(peer, servers.Options{Core: o.core}))
	}
	return all, err
}

func stopAll(all []*server) {
	for _, s := range all {
		if s.Cache != nil {
			s.pool.Close()
			s.Close()
		}
	}
}

func (s *server) start(p servers.Product, o servers.Options) (err error) {
	if s.Cache, err = p.Start(o); err != nil {
		return err
	}
	s.pool = loadconn.NewPool(s.Addr, connections, nil)

	return nil
}

// ask sends one command whose reply is a string or a number.
func (s *server) ask(args ...string) (string, error) {
	c := s.pool.Conns[0]
	reply := strings.TrimPrefix(c.Ask(args...), ":")
	if reply == "" {
		c.Fail(errNothingToDo)
	}

	err := c.Err
	_ = c.TakeRefusal()
	return reply, err
}

// send keeps one batch under way on each of so many connections.
func (s *server) send(all []loadconn.Batch, width int, allowZero bool) error {
	empty, err := s.pool.Send(slices.Values(all), width)
	if err == nil && empty > 0 && !allowZero {
		return errNothingToDo
	}

	return err
}

// arrange sends commands that are not measured.
func (s *server) arrange(all []loadconn.Batch) error { return s.send(all, pipelinedConnections, true) }

func isBadReply(err error) bool { return errors.As(err, new(loadconn.Refusal)) }

package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// These are the kinds of node.
const (
	single = "single"
	member = "member"
)

const (
	connections          = 50 // for loads without pipelines
	pipelinedConnections = 8
	replyTimeout         = 2 * time.Minute
)

// server is a process with connections to it.
type server struct {
	*proc.Process
	name         string // a kind of node, or a peer with its version
	peer         bool
	oneProcessor bool
	conns        []conn
	holds        shape // what its keys are, or nothing after a load that writes
}

type conn struct {
	net.Conn
	replies *bufio.Reader
}

// batch is encoded commands that are sent at once.
type batch struct {
	bytes   []byte
	replies int
}

// badReply shows that a request did not do its work. The connection can still be used.
type badReply string

func (b badReply) Error() string { return string(b) }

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
			_ = c.Close()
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
		c, err := net.Dial("tcp", s.Addr)
		if err != nil {
			return err
		}
		s.conns = append(s.conns, conn{c, bufio.NewReaderSize(c, 64<<10)})
	}

	return proc.Poll(context.Background(), replyTimeout, func(context.Context) error {
		_, err := s.ask("EXISTS", "key")
		return err
	})
}

// ask sends one command whose reply is a string or a number.
func (s *server) ask(args ...string) (string, error) {
	c := s.conns[0]
	_ = c.SetDeadline(time.Now().Add(replyTimeout))
	if _, err := c.Write(resp.AppendCommandStrings(nil, args...)); err != nil {
		return "", err
	}

	line, err := c.replies.ReadString('\n')
	if err != nil {
		return "", err
	}

	rest := strings.TrimSpace(line[1:])
	size, _ := resp.ParseInt([]byte(rest))
	switch {
	case line[0] == '-' || size < 0:
		return "", badReply(rest)
	case line[0] != '$':
		return rest, nil
	}

	bulk := make([]byte, size+2)
	_, err = io.ReadFull(c.replies, bulk)
	return string(bulk[:size]), err
}

// send keeps one batch under way on each of so many connections. After a bad reply it goes on, so
// that none is left unread.
func (s *server) send(all []batch, width int, allowZero bool) (bad error) {
	width = min(width, len(all))
	for _, c := range s.conns[:width] {
		_ = c.SetDeadline(time.Now().Add(replyTimeout))
	}

	for i := range len(all) + width {
		c := s.conns[i%width]
		if i >= width {
			err := skipReplies(c.replies, all[i-width].replies, allowZero)
			if err != nil && !isBadReply(err) {
				return err
			}
			bad = cmp.Or(bad, err)
		}

		if i < len(all) {
			if _, err := c.Write(all[i].bytes); err != nil {
				return err
			}
		}
	}
	return bad
}

// arrange sends commands that are not measured.
func (s *server) arrange(all []batch) error { return s.send(all, pipelinedConnections, true) }

func isBadReply(err error) bool { return errors.As(err, new(badReply)) }

// skipReplies reads n replies, and returns the first that is bad, also inside an array.
func skipReplies(r *bufio.Reader, n int, allowZero bool) (bad error) {
	for ; n > 0; n-- {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return err
		}

		line = line[:max(len(line)-2, 1)]
		number, numeric := resp.ParseInt(line[1:])
		switch {
		case bad != nil:
		case line[0] == '-':
			bad = badReply(line[1:])
		case numeric && number <= 0 && !allowZero:
			bad = badReply(fmt.Sprintf("the reply %q shows that there was nothing to do", line))
		}

		switch {
		case number < 0:
		case line[0] == '*':
			n += int(number)
		case line[0] == '$':
			if _, err := r.Discard(int(number) + 2); err != nil {
				return err
			}
		}
	}
	return bad
}

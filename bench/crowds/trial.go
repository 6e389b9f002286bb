package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	entryBytes = 4000
	// Redis and Valkey take about settleTime to shrink the buffers of new connections.
	settleTime = 7 * time.Second
	// afterTime lets a server notice what a crowd has left behind.
	afterTime = time.Second
	pingEvery = 50 * time.Millisecond
)

// trial is one server with a crowd.
type trial struct {
	options
	server  *proc.Process
	secure  bool
	control *loadconn.Conn
	clients []loadconn.Conn
}

// measure compares the entries that a full server has after a crowd's act with those that it holds
// without the crowd. A crowd that connects beforehand is charged only with what its idle connections
// keep: the server is filled again once they have settled.
func measure(o options, c crowd, command []string, r *result) error {
	server, err := servers.Start(slices.Concat(command, flagsFor(o, command, c.secure))...)
	if err != nil {
		return err
	}
	t := &trial{options: o, server: server, secure: c.secure, clients: make([]loadconn.Conn, o.connections)}
	defer t.close()

	t.control = t.dial()
	t.fill()
	alone := t.control.Do("DBSIZE")

	if c.join != nil {
		t.each(func(_ int, client *loadconn.Conn) {
			*client = *t.dial()
			c.join(client)
		})
		<-time.After(settleTime)
		t.fill()
	}

	wait, waitErr := t.longestWait(func() { c.act(t) })
	<-time.After(afterTime)
	t.askAll(encode("PING"))
	left := t.control.Do("DBSIZE")
	peak, peakErr := servers.PeakResident(server.PID())

	r.Evicted = max(100-100*float64(left)/float64(alone), 0)
	r.PeakMiB = int(peak >> 20)
	r.WaitMs = wait.Milliseconds()
	for _, client := range slices.Backward(t.clients) {
		if client.Err != nil {
			r.Failed++
			r.Failure = client.Err.Error()
		}
	}
	return errors.Join(t.control.Err, waitErr, peakErr)
}

func flagsFor(o options, command []string, secure bool) []string {
	memory := fmt.Sprintf("%dmb", o.memoryMiB)
	cert := filepath.Join(o.certDir, "cert.pem")
	key := filepath.Join(o.certDir, "key.pem")

	plain := []string{"--maxmemory", memory, "--maxmemory-policy", "allkeys-lru", "--tcp-backlog", "4096"}
	withTLS := []string{"--port", "0", "--tls-port", "{port}", "--tls-auth-clients", "no", "--tls-cert-file", cert, "--tls-key-file", key}
	if slices.Contains(command, "--addr") { // ring-cache
		plain = []string{"--max-memory", memory}
		withTLS = []string{"--tls-cert", cert, "--tls-key", key}
	}

	if secure {
		return append(plain, withTLS...)
	}
	return plain
}

func encode(args ...string) []byte { return resp.AppendCommandStrings(nil, args...) }

func (t *trial) dial() *loadconn.Conn {
	const buffer = 4 << 10 // small, because there are thousands
	if !t.secure {
		return loadconn.DialWith(t.server.Addr, buffer, nil)
	}

	// The certificate is the run's own. All servers have this curve, so all do the same work.
	return loadconn.DialWith(t.server.Addr, buffer, &tls.Config{
		InsecureSkipVerify:          true,
		CurvePreferences:            []tls.CurveID{tls.X25519},
		DynamicRecordSizingDisabled: true,
	})
}

func (t *trial) close() {
	t.server.Kill()
	t.control.Close()
	t.each(func(_ int, c *loadconn.Conn) { c.Close() })
}

// fill writes somewhat more than the server can hold.
func (t *trial) fill() {
	const pipeline = 100
	value := strings.Repeat("v", entryBytes)

	var commands []byte
	for at := 0; at < (t.memoryMiB+8)<<20/entryBytes; at += pipeline {
		commands = commands[:0]
		for i := range pipeline {
			commands = resp.AppendCommandStrings(commands, "SET", fmt.Sprint("fill:", at+i), value)
		}
		t.control.Send(commands)
		t.control.Skip(pipeline)
	}
}

// each takes the clients one after the other.
func (t *trial) each(fn func(i int, c *loadconn.Conn)) {
	for i := range t.clients {
		fn(i, &t.clients[i])
	}
}

// together takes all clients at once.
func (t *trial) together(fn func(c *loadconn.Conn)) {
	var all sync.WaitGroup
	t.each(func(_ int, c *loadconn.Conn) { all.Go(func() { fn(c) }) })
	all.Wait()
}

// askAll has every client send a command before any reads its reply.
func (t *trial) askAll(command []byte) {
	t.each(func(_ int, c *loadconn.Conn) { c.Send(command) })
	t.each(func(_ int, c *loadconn.Conn) { c.Skip(1) })
}

// longestWait pings during act, and returns the most CPU time that the server has used during one PING.
func (t *trial) longestWait(act func()) (longest time.Duration, err error) {
	bystander := t.dial()
	defer bystander.Close()
	bystander.Do("PING")

	done := make(chan struct{})
	go func() { // ends with the deadlines of the connections at the latest
		defer close(done)
		act()
	}()

	for {
		before, beforeErr := servers.CPUTime(t.server.PID())
		bystander.Do("PING")
		after, afterErr := servers.CPUTime(t.server.PID())
		longest = max(longest, after-before)

		select {
		case <-done:
			return longest, errors.Join(beforeErr, afterErr, bystander.Err)
		case <-time.After(pingEvery):
		}
	}
}

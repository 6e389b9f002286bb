package proxy

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// To its clients the proxy is one server that never restarts, so they load a script once. But a node
// that joins or restarts has none. The proxy gives it those that the other nodes still have.

// A node keeps no more than this either.
const (
	maxLoadedScripts = 1024
	maxLoadedBytes   = 8 << 20
)

// loadedScripts are those that clients have loaded into one cluster.
type loadedScripts struct {
	mu      sync.Mutex
	sources map[string][]byte // by digest
	bytes   int
}

// note follows a command that all nodes have executed.
func (l *loadedScripts) note(cmd *Command, reply resp.Value) {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch cmd.Spec.ID {
	case command.ScriptFlush:
		l.sources = nil
		l.bytes = 0
	case command.ScriptLoad:
		source := cmd.Args[2]
		if l.sources[reply.Text()] != nil || len(l.sources) == maxLoadedScripts || l.bytes+len(source) > maxLoadedBytes {
			return
		}
		if l.sources == nil {
			l.sources = map[string][]byte{}
		}
		l.sources[reply.Text()] = bytes.Clone(source)
		l.bytes += len(source)
	}
}

func (l *loadedScripts) all() map[string][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()

	return maps.Clone(l.sources)
}

func (l *loadedScripts) forget(digest string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.bytes -= len(l.sources[digest])
	delete(l.sources, digest)
}

// keepScripts looks at the nodes when they change, and now and then, since a restart need not show in the table.
func (u *upstream) keepScripts() {
	var known []string
	var looked time.Time

	await.Every(u.p.ctx, checkEvery, func() {
		if sh := u.shape.Load(); sh == nil || !sh.native || u.scripts.none() {
			return
		}

		if nodes := u.nodes(); !slices.Equal(nodes, known) || time.Since(looked) >= refreshEvery {
			known = nodes
			looked = time.Now()
			u.spreadScripts(nodes)
		}
	})
}

func (l *loadedScripts) none() bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	return len(l.sources) == 0
}

// spreadScripts loads each script into the nodes that lack it. What fails is left for the next time.
func (u *upstream) spreadScripts(nodes []string) {
	ask := func(nodes []string, args ...[]byte) []resp.Value {
		ctx, cancel := context.WithTimeout(u.p.ctx, u.p.o.Timeout)
		defer cancel()

		return u.ask(ctx, u.p.own, nodes, args...)
	}

	sources := u.scripts.all()
	question := [][]byte{[]byte("SCRIPT"), []byte("EXISTS")}
	for digest := range sources {
		question = append(question, []byte(digest))
	}
	answers := ask(nodes, question...)
	forbidden := slices.ContainsFunc(answers, func(v resp.Value) bool { return bytes.HasPrefix(v.Str, []byte("NOPERM")) })

	for i, digest := range question[2:] {
		var lacking []string
		present := false
		for node, answer := range answers {
			switch {
			case isError(answer):
			case elem(answer, i).Int == 0:
				lacking = append(lacking, nodes[node])
			default:
				present = true
			}
		}

		// If all lack it, it was evicted, or flushed past this proxy.
		if forbidden || len(lacking) == len(nodes) {
			u.scripts.forget(string(digest))
		}
		if present && len(lacking) > 0 {
			loads := ask(lacking, []byte("SCRIPT"), []byte("LOAD"), sources[string(digest)])
			if slices.ContainsFunc(loads, isError) {
				return
			}
		}
	}
}

package proxy

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// listenMemcached adds the listener of Options.MemcachedAddr to the server's options.
func (p *Proxy) listenMemcached() (err error) {
	if p.o.MemcachedAddr == "" {
		return nil
	}
	s := &p.o.Server
	protocol := &memcache.Protocol{Miss: p.miss.Load, MaxValue: func() int {
		own := p.srv.MaxValue()
		return min(own, cmp.Or(int(p.sides[New].maxValue.Load()), own))
	}}
	s.NewDialect = func(remote net.Addr) server.Dialect {
		c := protocol.NewConn()
		c.OnBinary = func() { p.refusedBinary(remote) }
		return c
	}
	if s.DialectListener, err = p.listenOn(p.o.MemcachedAddr, p.o.MemcachedListener); err != nil {
		return err
	}
	if first, second := s.Listener.Addr().(*net.TCPAddr), s.DialectListener.Addr().(*net.TCPAddr); first.Port == second.Port {
		return fmt.Errorf("memcached-addr has the port of the proxy's address, %d; choose another: %w", first.Port, errs.ErrConfig)
	}
	return nil
}

// binaryClients counts the connections that spoke memcached's binary protocol.
type binaryClients struct {
	refused  atomic.Int64
	loggedAt atomic.Int64 // Unix seconds
}

// logBinaryEvery is in seconds. Such a client connects again for every request.
const logBinaryEvery = 60

func (p *Proxy) refusedBinary(remote net.Addr) {
	b := &p.binary
	count := b.refused.Add(1)
	last, now := b.loggedAt.Load(), time.Now().Unix()
	if now-last >= logBinaryEvery && b.loggedAt.CompareAndSwap(last, now) {
		p.log.Warn("a client speaks memcached's binary protocol and was refused; switch it to the text or meta protocol, see docs/operate/memcached.md",
			"client", remote.String(), "refused", count)
	}
}

func (p *Proxy) memcachedFigures() []figure {
	if p.o.MemcachedAddr == "" {
		return nil
	}
	return []figure{{"memcached_binary_refusals_total", p.binary.refused.Load(), "Connections refused for speaking memcached's binary protocol."}}
}

// MemcachedAddr returns the address for memcached's clients, or "".
func (p *Proxy) MemcachedAddr() string {
	if ln := p.o.Server.DialectListener; ln != nil {
		return ln.Addr().String()
	}
	return ""
}

// memcachedStats is INFO for such a client: the response to stats.
func (p *Proxy) memcachedStats(nodes census) (text []byte) {
	st, hits, misses := p.srv.Stats(), nodes.sum("keyspace_hits"), nodes.sum("keyspace_misses")
	for pair := range slices.Chunk([]any{"pid", os.Getpid(), "uptime", int64(time.Since(p.started).Seconds()), "time", time.Now().Unix(),
		"version", memcache.Version, "pointer_size", strconv.IntSize, "threads", len(p.loops),
		"max_connections", p.o.Server.MaxClients, "curr_connections", st.Connected, "total_connections", st.Total, "rejected_connections", st.Rejected,
		"bytes_read", st.NetIn, "bytes_written", st.NetOut, "cmd_get", hits + misses, "get_hits", hits, "get_misses", misses,
		"limit_maxbytes", nodes.sum("maxmemory"), "bytes", nodes.sum("used_memory"), "curr_items", nodes.sum("db0.keys"), "evictions", nodes.sum("evicted_keys"),
	}, 2) {
		text = fmt.Appendf(text, "STAT %v %v\r\n", pair...)
	}
	return append(text, "END\r\n"...)
}

package proxy

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/stats"
)

// census returns the fields of INFO of each node that answers. It asks them at most once.
type census func() []map[string]string

// census gives a node a quarter of nodeWait: clients send INFO when they connect, and should not
// wait for one that is silent.
func (u *upstream) census(ctx context.Context, as *account) census {
	return sync.OnceValue(func() (nodes []map[string]string) {
		if sh := u.shape.Load(); sh == nil || sh.fragile {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, u.p.nodeWait/4)
		defer cancel()
		for _, v := range slices.DeleteFunc(u.ask(ctx, as, u.nodes(), []byte("INFO")), isError) {
			nodes = append(nodes, infoFields(v.Str))
		}
		return nodes
	})
}

// infoFields reads INFO as Redis writes it. The parts of a database become "db0.keys" and so on.
func infoFields(text []byte) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
		if !strings.HasPrefix(name, "db") {
			continue
		}
		for part := range strings.SplitSeq(value, ",") {
			figure, number, _ := strings.Cut(part, "=")
			fields[name+"."+figure] = number
		}
	}
	return fields
}

func (c census) sum(name string) (total int64) {
	for _, node := range c() {
		n, _ := strconv.ParseInt(node[name], 10, 64)
		total += n
	}
	return total
}

func (c census) first(name string) (value string) {
	for _, node := range c() {
		value = cmp.Or(value, node[name])
	}
	return value
}

// id tells this proxy from others.
func (p *Proxy) id() string { return fmt.Sprintf("%016x%024x", os.Getpid(), p.started.UnixNano()) }

// info answers INFO as a single server would: about the data from the nodes, and about the
// clients from the proxy.
func (p *Proxy) info(u *upstream, nodes census, asked [][]byte) string {
	var b strings.Builder
	all := len(asked) == 0 || max(wordAt(asked, "all"), wordAt(asked, "default"), wordAt(asked, "everything")) >= 0
	section := func(name string) bool {
		wanted := all || wordAt(asked, name) >= 0
		if wanted {
			b.WriteString("\r\n# " + name + "\r\n")
		}
		return wanted
	}
	put := func(pairs ...any) {
		for pair := range slices.Chunk(pairs, 2) {
			fmt.Fprintf(&b, "%v:%v\r\n", pair...)
		}
	}
	st, up := p.srv.Stats(), int64(time.Since(p.started).Seconds())
	_, port, _ := net.SplitHostPort(p.Addr())
	if section("Server") {
		put("redis_version", cmp.Or(u.version.Load().(string), p.o.Server.Version), "redis_mode", "standalone", "os", runtime.GOOS,
			"arch_bits", strconv.IntSize, "multiplexing_api", p.srv.IO(), "process_id", os.Getpid(), "run_id", p.id(), "tcp_port", port,
			"uptime_in_seconds", up, "uptime_in_days", up/(24*60*60))
	}
	if section("Clients") {
		put("connected_clients", st.Connected, "maxclients", p.o.Server.MaxClients, "blocked_clients", p.blocked.Load(), "pubsub_clients", st.Listening)
	}
	if section("Memory") {
		for _, name := range []string{"used_memory", "used_memory_rss", "used_memory_peak", "maxmemory"} {
			put(name, nodes.sum(name), name+"_human", fmt.Sprintf("%.2fM", float64(nodes.sum(name))/(1<<20)))
		}
		put("maxmemory_policy", nodes.first("maxmemory_policy"))
	}
	if section("Persistence") {
		put("loading", 0, "rdb_bgsave_in_progress", 0, "aof_enabled", 0)
	}
	if section("Stats") {
		put("total_connections_received", st.Total, "total_commands_processed", st.Commands, "instantaneous_ops_per_sec", int64(st.CommandsPerSec),
			"total_net_input_bytes", st.NetIn, "total_net_output_bytes", st.NetOut, "rejected_connections", st.Rejected,
			"pubsub_channels", st.Channels, "pubsub_patterns", st.Patterns)
		for _, name := range []string{"expired_keys", "evicted_keys", "keyspace_hits", "keyspace_misses"} {
			put(name, nodes.sum(name))
		}
		b.WriteString(info.Lines(info.Refusals(p.srv.Refusals())))
	}
	if section("Replication") {
		put("role", "master", "connected_slaves", 0)
	}
	if max(wordAt(asked, "all"), wordAt(asked, "everything"), wordAt(asked, "commandstats")) >= 0 && section("Commandstats") {
		b.WriteString(info.Lines(info.Commands(&stats.Node{Commands: p.commandFigures()})))
	}
	if section("Errorstats") {
		b.WriteString(info.Lines(info.ErrorCodes(&stats.Node{Errors: p.errorCodes()})))
	}
	if section("Cluster") {
		put("cluster_enabled", 0)
	}
	if section("Proxy") {
		for _, f := range p.figures() {
			put("proxy_"+strings.TrimSuffix(f.name, "_total"), f.value)
		}
	}
	if section("Keyspace") {
		for n := range u.databases() {
			if db := "db" + strconv.Itoa(n); nodes.sum(db+".keys") > 0 {
				put(db, fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d", nodes.sum(db+".keys"), nodes.sum(db+".expires"), nodes.sum(db+".avg_ttl")/int64(len(nodes()))))
			}
		}
	}
	return strings.TrimPrefix(b.String(), "\r\n")
}

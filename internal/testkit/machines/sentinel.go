package machines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// SentinelName is the name by which the Sentinels know the primary.
	SentinelName = "cache"
	// SentinelMachines is how many machines have a Sentinel. Two of them are the quorum.
	SentinelMachines = 3

	sentinelPort = "26379"
)

// Sentinels rewrite both kinds of file, so a process starts again in the role that it had last.
// A replica may fall behind by any amount, or a fast load would make it start anew again and again.
const (
	watchedServerFile = `bind %[1]s
port %[2]s
requirepass %[3]s
masterauth %[3]s
save ""
maxmemory %[4]d
maxmemory-policy allkeys-lru
maxmemory-samples 10
repl-diskless-sync-delay 0
repl-diskless-load swapdb
client-output-buffer-limit replica 0 0 0
`
	sentinelFile = `bind %[1]s
port ` + sentinelPort + `
requirepass %[2]s
sentinel monitor ` + SentinelName + ` %[3]s 2
sentinel auth-pass ` + SentinelName + ` %[2]s
sentinel down-after-milliseconds ` + SentinelName + ` %[4]d
sentinel failover-timeout ` + SentinelName + ` 10000
sentinel parallel-syncs ` + SentinelName + ` 1
`
)

// Watched is one primary of Valkey and its replicas, which Sentinels watch. Like a proxy, a Sentinel outlives the crash
// of a server, and fails with its machine. The Cluster has no Operator, since there are no slots to move.
type Watched struct{ *Cluster }

// StartSentinel starts three machines on a Network, each with a Sentinel. The first 1+l.Replicas also have a server,
// with all of l.Memory. A Sentinel reports a server that has been silent for downAfter. Redis 7 works too.
func StartSentinel(ctx context.Context, l Layout, downAfter time.Duration) (Watched, error) {
	l.Machines = SentinelMachines
	l.Networked = true

	cluster, err := startMachines(ctx, l, 1, func(m *Cluster) error {
		w := Watched{m}
		m.launch = func(ctx context.Context, n node) error {
			return m.set.run(ctx, n, m.layout.Binary, append([]string{filepath.Join(n.dir, "server.conf")}, l.Flags...))
		}

		for machine := range 1 + l.Replicas {
			if err := w.startServer(ctx, machine); err != nil {
				return err
			}
		}

		// A Sentinel looks for new replicas only every ten seconds.
		err := await(ctx, func(ctx context.Context) error { return w.inSync(ctx, m.Addr(0)) })
		if err != nil {
			return err
		}

		for machine := range SentinelMachines {
			if err := w.startSentinel(ctx, machine, downAfter); err != nil {
				return err
			}
		}

		return w.Settle(ctx)
	})

	return Watched{cluster}, err
}

// spaced writes an address as Valkey's files have it.
func spaced(addr string) string { return strings.Replace(addr, ":", " ", 1) }

func (w Watched) startServer(ctx context.Context, machine int) error {
	n := w.placed[machine][0]
	host, port, _ := net.SplitHostPort(n.addr)

	text := fmt.Sprintf(watchedServerFile, host, port, Password, w.layout.Memory)
	if machine > 0 {
		text += "replicaof " + spaced(w.Addr(0)) + "\n"
	}
	if err := os.WriteFile(filepath.Join(n.dir, "server.conf"), []byte(text), 0o600); err != nil {
		return err
	}

	return w.Start(ctx, machine)
}

func (w Watched) startSentinel(ctx context.Context, machine int, downAfter time.Duration) error {
	dir := w.placed[machine][0].dir
	file := filepath.Join(dir, "sentinel.conf")

	text := fmt.Sprintf(sentinelFile, Host(machine), Password, spaced(w.Addr(0)), downAfter.Milliseconds())
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}

	log, err := w.set.logs.open(fmt.Sprint("sentinel-", machine+1))
	if err != nil {
		return err
	}

	spec := proc.Spec{Binary: w.layout.Binary, Args: []string{file, "--sentinel"}, Addr: w.Sentinels()[machine], Dir: dir, Output: log}

	return w.startBeside(ctx, machine, w.set.network.On(machine, spec))
}

// Sentinels returns their addresses.
func (w Watched) Sentinels() (addrs []string) {
	for machine := range SentinelMachines {
		addrs = append(addrs, net.JoinHostPort(Host(machine), sentinelPort))
	}

	return addrs
}

// Settle waits until the replicas are in sync, and each Sentinel could promote any of them. All machines must run.
func (w Watched) Settle(ctx context.Context) error {
	return awaitMove(ctx, func(ctx context.Context) error {
		_, err := w.settledPrimary(ctx)
		return err
	})
}

func (w Watched) settledPrimary(ctx context.Context) (primary string, err error) {
	for _, sentinel := range w.Sentinels() {
		named, err := w.primaryAt(ctx, sentinel)
		if err != nil {
			return "", err
		}
		if (primary != "") && (named != primary) {
			return "", fmt.Errorf("the Sentinels name both %s and %s as the primary", primary, named)
		}
		primary = named
	}

	return primary, w.inSync(ctx, primary)
}

// primaryAt asks a Sentinel for the primary. It fails unless that Sentinel sees all processes in good order.
func (w Watched) primaryAt(ctx context.Context, sentinel string) (string, error) {
	reply, err := w.set.ask.Do(ctx, sentinel, "SENTINEL", "MASTER", SentinelName)
	if err != nil {
		return "", err
	}

	primary := pairs(reply)
	knowsAll := (primary["num-slaves"] == fmt.Sprint(w.layout.Replicas)) && (primary["num-other-sentinels"] == fmt.Sprint(SentinelMachines-1))
	if (primary["flags"] != "master") || !knowsAll {
		return "", fmt.Errorf("%s sees the primary as %v", sentinel, primary)
	}

	reply, err = w.set.ask.Do(ctx, sentinel, "SENTINEL", "REPLICAS", SentinelName)
	if err != nil {
		return "", err
	}
	for _, entry := range reply.Elems {
		if replica := pairs(entry); (replica["flags"] != "slave") || (replica["master-link-status"] != "ok") {
			return "", fmt.Errorf("%s sees a replica as %v", sentinel, replica)
		}
	}

	return net.JoinHostPort(primary["ip"], primary["port"]), nil
}

// pairs reads a reply in which names and values take turns.
func pairs(reply resp.Value) map[string]string {
	fields := map[string]string{}
	for i := 1; i < len(reply.Elems); i += 2 {
		fields[reply.Elems[i-1].Text()] = reply.Elems[i].Text()
	}

	return fields
}

// inSync says which server does not yet follow the primary, if any.
func (w Watched) inSync(ctx context.Context, primary string) error {
	for _, addr := range w.Addrs() {
		info, err := w.info(ctx, addr)
		if err != nil {
			return err
		}

		leads := (addr == primary) && (info["role"] == "master")
		follows := (net.JoinHostPort(info["master_host"], info["master_port"]) == primary) && (info["master_link_status"] == "up")
		if !leads && !follows {
			return fmt.Errorf("%s is not in sync with %s", addr, primary)
		}
	}

	return nil
}

// RestartInPlace restarts each replica, has the Sentinels promote one, and restarts the former primary.
// Each server saves its keys as it stops, so that it need fetch only the changes.
func (w Watched) RestartInPlace(ctx context.Context) error {
	primary, err := w.Primary(ctx)
	if err != nil {
		return err
	}

	for machine := range 1 + w.layout.Replicas {
		if machine == primary {
			continue
		}
		if err := w.restartReplica(ctx, machine); err != nil {
			return err
		}
	}

	if err := w.failOver(ctx, w.Addr(primary)); err != nil {
		return err
	}

	return w.restartReplica(ctx, primary)
}

func (w Watched) restartReplica(ctx context.Context, machine int) error {
	// With any save point, SIGTERM saves. The setting ends with the process.
	if _, err := w.set.ask.Do(ctx, w.Addr(machine), "CONFIG", "SET", "save", "86400 1"); err != nil {
		return err
	}

	if err := w.stop(ctx, machine); err != nil {
		return err
	}
	if err := w.Start(ctx, machine); err != nil {
		return err
	}
	if err := w.Settle(ctx); err != nil {
		return err
	}

	// After a later crash, the server would come back with these old values.
	return os.Remove(filepath.Join(w.placed[machine][0].dir, "dump.rdb"))
}

func (w Watched) failOver(ctx context.Context, from string) error {
	// Since Valkey 9.0, the primary can hold writes until its replica has caught up. Redis lacks that word.
	_, err := w.set.ask.Do(ctx, w.Sentinels()[0], "SENTINEL", "FAILOVER", SentinelName, "COORDINATED")
	if (err != nil) && strings.Contains(err.Error(), "wrong number of arguments") {
		_, err = w.set.ask.Do(ctx, w.Sentinels()[0], "SENTINEL", "FAILOVER", SentinelName)
	}
	if err != nil {
		return err
	}

	return await(ctx, func(ctx context.Context) error {
		primary, err := w.settledPrimary(ctx)
		if (err == nil) && (primary == from) {
			return errors.New("the Sentinels have promoted no replica")
		}
		return err
	})
}

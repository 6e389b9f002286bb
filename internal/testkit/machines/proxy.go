package machines

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// ProxyAddr is where the proxy's production file has it listen.
const ProxyAddr = "127.0.0.1:6379"

// Proxy describes "ringcache proxy" beside the application, which is the calling process.
type Proxy struct {
	Binary string
	Files  string // the folder with proxy.yaml; "" starts it from flags
	Flags  []string
	Env    []string
}

// StartProxy runs a proxy at ProxyAddr, for machines on a Network. It ends with the Cluster, and is none of its servers.
func (m *Cluster) StartProxy(ctx context.Context, p Proxy) error {
	spec, err := m.proxySpec(p, "proxy")
	if err != nil {
		return err
	}

	_, err = m.set.procs.Start(ctx, spec)

	return err
}

// StartProxyOn runs a proxy at the ProxyAddr of a machine, which Within reaches, and does not wait for its port.
// It freezes and loses its power with that machine.
func (m *Cluster) StartProxyOn(ctx context.Context, machine int, p Proxy) error {
	spec, err := m.proxySpec(p, fmt.Sprint("proxy-", machine+1))
	if err != nil {
		return err
	}
	spec = m.set.network.On(machine, spec)
	spec.NoWait = true

	return m.startBeside(ctx, machine, spec)
}

// startBeside runs a machine's one process that is no server.
func (m *Cluster) startBeside(ctx context.Context, machine int, spec proc.Spec) (err error) {
	own := &machineProxy{start: func(ctx context.Context) (*proc.Process, error) { return m.set.procs.Start(ctx, spec) }}
	if own.proc, err = own.start(ctx); err != nil {
		return err
	}
	m.proxies[machine] = own

	return nil
}

func (m *Cluster) proxySpec(p Proxy, logName string) (proc.Spec, error) {
	args := []string{"proxy"}
	if p.Files != "" {
		args = append(args, "--config", filepath.Join(p.Files, "proxy.yaml"))
	}
	if p.Files == "" || m.layout.Machines < seedsInFiles {
		args = append(args, "--addr", ProxyAddr, "--upstream", strings.Join(m.Addrs(), ","))
	}

	log, err := m.set.logs.open(logName)

	return proc.Spec{
		Binary: p.Binary,
		Args:   append(args, p.Flags...),
		Env:    append([]string{"RINGCACHE_PASSWORD=" + Password, "RINGCACHE_UPSTREAM_PASSWORD=" + Password}, p.Env...),
		Addr:   ProxyAddr,
		Output: log,
	}, err
}

// machineProxy is the proxy on a machine, or its Sentinel. Its methods do nothing if it is nil.
type machineProxy struct {
	start func(context.Context) (*proc.Process, error)
	proc  *proc.Process
	brake brake
	spent time.Duration // the CPU of its processes that have lost their power
}

func (p *machineProxy) strike(f Fault) {
	switch {
	case p == nil:
	case f == Freeze:
		p.brake.hold(p.proc)
	case f == PowerLoss:
		p.proc.Kill()
		p.spent += p.proc.Ended().UserTime() + p.proc.Ended().SystemTime()
	}
}

func (p *machineProxy) heal(ctx context.Context, f Fault) (err error) {
	switch {
	case p == nil:
	case f == Freeze:
		p.brake.release()
	case f == PowerLoss:
		p.proc, err = p.start(ctx)
	}

	return err
}

package machines

import (
	"context"
	"path/filepath"
	"strings"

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
	args := []string{"proxy"}
	if p.Files != "" {
		args = append(args, "--config", filepath.Join(p.Files, "proxy.yaml"))
	}
	if p.Files == "" || m.layout.Machines < seedsInFiles {
		args = append(args, "--addr", ProxyAddr, "--upstream", strings.Join(m.Addrs(), ","))
	}

	log, err := m.set.logs.open("proxy")
	if err != nil {
		return err
	}

	_, err = m.set.procs.Start(ctx, proc.Spec{
		Binary: p.Binary,
		Args:   append(args, p.Flags...),
		Env:    append([]string{"RINGCACHE_PASSWORD=" + Password, "RINGCACHE_UPSTREAM_PASSWORD=" + Password}, p.Env...),
		Addr:   ProxyAddr,
		Output: log,
	})

	return err
}

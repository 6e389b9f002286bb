package deploy

import (
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// acrossSlots are arguments of redis-cli that a sharded cluster refuses.
const acrossSlots = `-e eval "return redis.call([[MSET]], KEYS[1], 1, KEYS[2], 2)" 2 a b`

// wantOnePrimary reads the output of cluster status -o json, and returns the primary's address.
func wantOnePrimary(t *testing.T, output string, nodes int) string {
	t.Helper()

	var status struct {
		Primary  string
		Standbys int
	}
	check(t, json.Unmarshal([]byte(output), &status))

	if (status.Primary == "") || (status.Standbys != nodes-1) {
		t.Fatalf("want a primary and %d other nodes, got %s", nodes-1, output)
	}
	return status.Primary
}

func TestRolloutsOfAnUnshardedClusterFailNoCall(t *testing.T) {
	needs(t, "umoci", "ip", "docker-compose")
	image := imageInPrivateNetwork(t)

	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint("hosts-", nodes), func(t *testing.T) { rollOutUnshardedHosts(t, image+"/ringcache", nodes) })
		t.Run(fmt.Sprint("compose-", nodes), func(t *testing.T) { rollOutUnshardedCompose(t, image, nodes) })
	}
}

// rollOutUnshardedHosts takes the comment signs off two lines of the production file, as the guide says.
func rollOutUnshardedHosts(t *testing.T, binary string, nodes int) {
	addrs := []string{"127.0.0.11:7001", "127.0.0.12:7001", "127.0.0.13:7001"}[:nodes]
	seeds := strings.Join(addrs, ",")

	dir := t.TempDir()
	file := read(t, "production/ringcache.yaml") + "placement: unsharded\nreplicas: 2\n"
	check(t, save(dir+"/ringcache.yaml", file))

	var processes proc.Group
	t.Cleanup(processes.Close)

	start := func(addr, line, secret string) *proc.Process {
		env := []string{"RINGCACHE_PASSWORD=" + oldPassword, secret}
		p, err := processes.Start(t.Context(), proc.Spec{Binary: binary, Args: strings.Fields(line + " --addr " + addr), Addr: addr, Env: env})
		check(t, err)
		return p
	}
	startNode := func(addr string) *proc.Process {
		host, _, _ := strings.Cut(addr, ":")
		line := fmt.Sprintf("serve --config %s/ringcache.yaml --seeds %s --max-memory 256mb --data-dir %[1]s/%[3]s --admin %[3]s:8500", dir, seeds, host)
		return start(addr, line, "RINGCACHE_CLUSTER_SECRET=sixteen-bytes-or-more")
	}

	running := map[string]*proc.Process{}
	for _, addr := range addrs {
		running[addr] = startNode(addr)
	}
	awaitReplicas(t, binary, addrs[0], nodes)

	proxy := start("127.0.0.1:6379", "proxy --config production/proxy.yaml --upstream "+seeds, "RINGCACHE_UPSTREAM_PASSWORD="+oldPassword)
	eventually(t, "the proxy serves", func() bool { return strings.Contains(proxy.Log(), "proxy serving") })

	throughRollout(t, binary, "127.0.0.1", func() {
		for _, addr := range addrs {
			check(t, running[addr].Term(t.Context(), 5*time.Minute))
			running[addr] = startNode(addr)
			awaitReplicas(t, binary, addr, nodes)
		}
	})
}

func rollOutUnshardedCompose(t *testing.T, image string, nodes int) {
	t.Setenv("CACHE_CLUSTER_SECRET", "sixteen-bytes-or-more")
	binary := image + "/ringcache"

	p := &project{t: t, image: image, dir: t.TempDir(), running: map[string]*proc.Process{}, additions: " -f compose/unsharded.yaml"}
	if nodes == 2 {
		p.additions += " -f compose/two-nodes.yaml"
	}
	t.Cleanup(p.processes.Close)
	p.configure(passwordStep{password: oldPassword})
	p.publish()

	names := slices.DeleteFunc(strings.Fields("cache-1 cache-2 cache-3"), func(name string) bool {
		containers := p.Services[name].Deploy.Replicas
		return (containers != nil) && (*containers == 0)
	})
	for _, name := range names {
		p.up(name)
	}
	p.up("proxy")
	awaitReplicas(t, binary, p.ip(names[0])+":7001", nodes)
	eventually(t, "the proxy serves", func() bool { return strings.Contains(p.running["proxy"].Log(), "proxy serving") })

	throughRollout(t, binary, p.ip("proxy"), func() {
		for _, name := range names {
			p.up(name)
			awaitReplicas(t, binary, p.ip(name)+":7001", nodes)
		}
	})
}

func awaitReplicas(t *testing.T, binary, addr string, nodes int) {
	t.Helper()

	reach := fmt.Sprintf("--addr %s --password %s", addr, oldPassword)
	sh(t, "%s cluster wait --replicated --nodes %d --timeout 5m %s", binary, nodes, reach)
	wantOnePrimary(t, sh(t, "%s cluster status -o json %s || true", binary, reach), nodes)
}

// throughRollout wants the keys of a script across slots to outlast a rollout, and no call at the proxy's host to fail.
func throughRollout(t *testing.T, binary, host string, rollOut func()) {
	cli := fmt.Sprintf("REDISCLI_AUTH=%s %s redis-cli -h %s", oldPassword, binary, host)
	sh(t, "%s %s", cli, acrossSlots)

	end := application(t, nil, host, oldPassword)
	rollOut()
	end()

	if got := sh(t, "%s exists a b", cli); got != "2" {
		t.Errorf("want both keys of the script after the rollout, got %s", got)
	}
}

// imageInPrivateNetwork returns the root of the image that make dist has built. The bridge "pods" lasts as long as the test.
func imageInPrivateNetwork(t *testing.T) string {
	privateNetwork(t, "pods", "192.0.2.1/24")
	t.Cleanup(func() { sh(t, "ip link delete pods; ip address flush dev lo; ip link set lo down") })

	dir := t.TempDir()
	sh(t, `tar -C %s -xf ../dist/*_%s.image.tar; umoci raw unpack --image %[1]s:$(umoci ls --layout %[1]s) %[1]s/root`, dir, runtime.GOARCH)

	return dir + "/root"
}

package interop

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

var (
	rolloutKeys   = flag.Int("rollout-keys", 0, "run TestRollout with so many keys")
	rolloutPods   = flag.Int("rollout-pods", 3, "the number of nodes")
	rolloutMemory = flag.String("rollout-memory", "1228mb", "max-memory of each node")
	rolloutPause  = flag.String("rollout-pause", "", "seconds between pods, if not the chart's")
)

const (
	rolloutValue = 100             // bytes
	podStart     = 3 * time.Second // from the end of a pod to the start of the next
	probePeriod  = 2 * time.Second
	rolloutTail  = 10 * time.Second // of load after the last pod is ready
)

// TestRollout replaces every node as the chart does, each at a new address while the old one falls
// silent. Clients with their defaults must fail at most one request in a thousand.
func TestRollout(t *testing.T) {
	if *rolloutKeys == 0 {
		t.Skip("takes minutes: make rollout")
	}

	probe := chartProbe(t)
	f := newCluster(t, "")
	for range *rolloutPods {
		f.startPod(probe)
	}
	f.settled()
	fillForRollout(t, f.addrs())

	var ready atomic.Pointer[proc.Process]
	ready.Store(f.procs[1])
	loads := startRolloutLoads(t, startService(t, &ready))

	for _, old := range slices.Clone(f.procs) {
		ready.Store(f.procs[1])
		began := time.Now()
		f.procs = f.procs[1:]
		mustSucceed(t, old.Term(t.Context(), time.Hour))
		silence(t, old.Addr)
		stopped := time.Since(began)

		mustSucceed(t, proc.Pause(t.Context(), podStart))
		f.startPod(probe)
		t.Logf("a pod ended after %.0f s, and its replacement was ready after %.0f s", stopped.Seconds(), time.Since(began).Seconds())
	}
	mustSucceed(t, proc.Pause(t.Context(), rolloutTail))

	for _, end := range loads {
		r := end()
		failed := r.Sent - r.Answered
		t.Logf("%d keys, %s: %d of %d requests failed, %d missed", *rolloutKeys, r.Library, failed, r.Sent, r.Missed)
		if r.Sent == 0 || failed*1000 > r.Sent {
			t.Errorf("%s failed more than 0.1 %% of its requests", r.Library)
		}
	}
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func chartProbe(t *testing.T) (path string) {
	if *rolloutPause != "" {
		return "/readyz?refilled&pause=" + *rolloutPause + "s"
	}

	template, err := os.ReadFile("../deploy/helm/templates/statefulset.yaml")
	mustSucceed(t, err)
	found := regexp.MustCompile(`"(/readyz[^"{]*)"`).FindSubmatch(template)
	if found == nil {
		t.Fatal("the chart has no default readiness probe")
	}

	return string(found[1])
}

// startPod adds a node, and waits for its readiness probe.
func (f *cluster) startPod(probe string) {
	admin := freeAddr(f.t)
	f.add("--admin", admin, "--max-memory", *rolloutMemory)

	client := http.Client{Timeout: probePeriod}
	mustSucceed(f.t, proc.PollEach(f.t.Context(), probePeriod, time.Hour, func(context.Context) error {
		reply, err := client.Get("http://" + admin + probe)
		if err != nil {
			return err
		}
		defer reply.Body.Close()
		if reply.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", probe, reply.Status)
		}

		return nil
	}))
}

func fillForRollout(t *testing.T, addrs []string) {
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ReadTimeout: waitLimit})
	defer c.Close()

	value := strings.Repeat("v", rolloutValue)
	batch := c.Pipeline()
	for key := range *rolloutKeys {
		batch.Set(t.Context(), strconv.Itoa(key), value, 0)
		if batch.Len() == 10_000 || key == *rolloutKeys-1 {
			_, err := batch.Exec(t.Context())
			mustSucceed(t, err)
		}
	}
}

// startService stands for the chart's Service: one lasting address that leads to a ready pod.
func startService(t *testing.T, ready *atomic.Pointer[proc.Process]) (addr string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	mustSucceed(t, err)
	t.Cleanup(func() { listener.Close() })

	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // either side may hang up
		to.Close()
	}
	go func() { // ends with the listener
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}

			pod, err := net.Dial("tcp", ready.Load().Addr)
			if err != nil {
				client.Close()
				continue
			}
			go pass(pod, client) // both end with the pod
			go pass(client, pod)
		}
	}()

	return listener.Addr().String()
}

// silence makes an address ignore connections, as that of a deleted pod does: Linux drops the SYNs
// for a listener whose queue is full.
func silence(t *testing.T, addr string) {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	mustSucceed(t, err)
	t.Cleanup(func() { syscall.Close(socket) })

	at := netip.MustParseAddrPort(addr)
	mustSucceed(t, syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	mustSucceed(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}))
	mustSucceed(t, syscall.Listen(socket, 0))

	for range 3 {
		queued, err := net.DialTimeout("tcp", addr, 500*time.Millisecond)
		if os.IsTimeout(err) {
			return
		}
		mustSucceed(t, err)
		t.Cleanup(func() { queued.Close() })
	}
	t.Fatalf("%s does not fall silent", addr)
}

package cli

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// lastPeakOf follows the peak of a process until it ends. Its rusage would include that of the test.
func lastPeakOf(pid int) (peak int) {
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, rest, running := strings.Cut(string(status), "VmHWM:")
		if !running {
			return peak
		}
		kb, _ := strconv.Atoi(strings.Fields(rest)[0])
		peak = kb << 10
	}
}

// A full node lists as many keys as it can while its peer is away, returns from its warm file, and
// then hands half of the list over at once.
func TestChangeListBrokeTheMemoryBound(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}
	const bound = (64 + 48) << 20
	base, dir := freePorts(t, 2), t.TempDir()
	addrs := []string{devAddr(base), devAddr(base + 1)}
	serve := func(i int, more ...string) *process {
		return start(t, command(t, nil, append([]string{"serve", "--addr", addrs[i], "--seeds", strings.Join(addrs, ","), "--max-memory", "64mb",
			"--join-steps", "1", "--warm-rate", "1000000"}, more...)...))
	}
	within := func(peak int, when string) {
		t.Helper()
		t.Logf("%s: %d MiB", when, peak>>20)
		if peak > bound {
			t.Errorf("%s: %d bytes were resident, limit %d", when, peak, bound)
		}
	}
	a := serve(0, "--data-dir", dir)
	value, written := make([]byte, 100), 0
	for written < 600_000 {
		_, err := writeUntil(addrs[0], time.Now().Add(100*time.Millisecond), func(int) (string, []byte, string) {
			written++
			return strconv.Itoa(written), value, ""
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	within(peakOf(t, a.cmd.Process.Pid), "listing")
	last := make(chan int)
	go func() { last <- lastPeakOf(a.cmd.Process.Pid) }() // ends with the process
	a.stop(t, syscall.SIGTERM)
	within(<-last, "saving")

	a = serve(0, "--data-dir", dir)
	within(peakOf(t, a.cmd.Process.Pid), "restoring")
	contains(t, bulk(t, addrs[0], "INFO everything"), "ringcache_changelog_keys:524288")
	b := serve(1)
	if keys := clusterJSON[controlapi.Status](t, addrs[0], "wait", "--healthy", "--nodes", "2").Keys; keys < 200_000 {
		t.Errorf("%d keys are left", keys)
	}
	within(peakOf(t, a.cmd.Process.Pid), "giving")
	within(peakOf(t, b.cmd.Process.Pid), "taking")
}

// A node has filled its list while it waited for its peer, and goes on listing for a while after that has come.
func TestRestartInPlaceEvictedForTheChangeList(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}
	base := freePorts(t, 2)
	seeds := fmt.Sprintf("seeds: [%q, %q]", devAddr(base), devAddr(base+1))
	n := newInstalled(t, base, seeds, "replicas: 0", "restart-handover: off").start() // either would cost cold keys

	value := make([]byte, 100)
	for written := 0; written < 550_000; {
		_, err := writeUntil(n.addr, time.Now().Add(100*time.Millisecond), func(int) (string, []byte, string) {
			written++
			return strconv.Itoa(written), value, ""
		})
		n.must(err)
	}

	// The join must be large enough to book its heap ahead. A smaller one evicts when that has been measured,
	// which can be during the restart.
	newInstalled(t, base+1, seeds, "replicas: 0", "restart-handover: off", "weight: 0.25", "join-steps: 1").start()
	keys := func() int {
		return int(clusterJSON[controlapi.Status](t, n.addr, "wait", "--healthy", "--nodes", "2").Keys)
	}
	before := keys()

	n.restart(0)
	if after := keys(); after != before {
		t.Errorf("%d of %d keys are left", after, before)
	}
	if peak := peakOf(t, n.cmd.Process.Pid); peak > (32+48)<<20 {
		t.Errorf("%d bytes were resident", peak)
	}
}

package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

// pollUntil polls in real time.
func pollUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); !ok(); <-tick.C {
		if time.Now().After(end) {
			t.Fatal(what)
		}
	}
}

// TestServeReplicas: one of three processes is killed. A cache with MaxStale reads its keys from
// the copies at once; writes fail and name it until the others have taken over;
// then every key is there with its time to live, and none that was deleted.
func TestServeReplicas(t *testing.T) {
	base := freePorts(t, 3)
	var addrs []string
	var nodes []*process
	for i := range 3 {
		addrs = append(addrs, devAddr(base+i))
		args := []string{"serve", "--addr", addrs[i], "--max-memory", "32mb", "--seeds", addrs[0]}
		nodes = append(nodes, start(t, command(t, nil, args...)))
	}
	defer func() {
		for _, p := range nodes[:2] {
			p.kill()
		}
	}()
	c, err := client.Open(t.Context(), client.Options{Seeds: addrs, Timeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	settled := func(live []string) func() bool {
		return func() bool {
			for _, a := range live {
				if info := call(t, a, "WAIT 1 1000"); info != ":1" {
					return false
				}
			}
			return true
		}
	}
	pollUntil(t, "the cluster does not copy", settled(addrs))
	const keys = 3000
	for i := range keys {
		key, ttl := fmt.Sprint("c:k", i), time.Duration(i%2)*time.Hour
		for _, v := range []string{"old", "new"} {
			if err := c.Set(t.Context(), key, []byte(v), ttl); err != nil {
				t.Fatal(err)
			}
		}
		if i%10 == 0 {
			if _, err := c.Remove(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
	}
	pollUntil(t, "the last writes are not copied", settled(addrs))
	if sum := call(t, addrs[0], "DBSIZE") + call(t, addrs[1], "DBSIZE") + call(t, addrs[2], "DBSIZE"); strings.Contains(sum, ":0") {
		t.Fatalf("keys per node: %s", sum)
	}
	// A reader of its own, since a replica would not yet answer the client that has just written.
	reader, err := client.Open(t.Context(), client.Options{Seeds: addrs, Timeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	cache, err := client.NewCache(reader, client.CacheOptions[string, []byte]{Name: "c", Plain: true, MaxStale: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	nodes[2].kill()
	killed := time.Now()
	failed, wrong := 0, 0
	read := func() (there int) {
		failed = 0
		for i := range keys {
			v, err := cache.Peek(t.Context(), fmt.Sprint("k", i))
			switch {
			case err == nil && (string(v) != "new" || i%10 == 0):
				wrong++
				t.Errorf("k%d is %q", i, v)
			case err == nil:
				there++
			case err != client.ErrNotFound:
				failed++
			}
		}
		return there
	}
	there := read()
	t.Logf("the first round ended %v after the kill: %d of %d keys, %d calls failed; %d went to copies", time.Since(killed).Round(time.Millisecond),
		there, keys*9/10, failed, reader.Stats().Copies)
	// A key that was deleted is in no copy: while its owner is away, nobody says so.
	if there < keys*9/10-3 || failed > keys/10 {
		t.Errorf("%d of %d keys, %d calls failed", there, keys*9/10, failed)
	}
	pollUntil(t, "writes are not taken over", func() bool {
		err = c.Set(t.Context(), "after", []byte("x"), 0)
		for i := 0; err == nil && i < 50; i++ {
			err = c.Set(t.Context(), fmt.Sprint("after", i), []byte("x"), 0)
		}
		if err != nil && !strings.Contains(err.Error(), addrs[2]) {
			t.Errorf("a write fails with %v, which does not name %s", err, addrs[2])
		}
		return err == nil
	})
	t.Logf("all slots take writes %v after the kill", time.Since(killed).Round(time.Millisecond))
	pollUntil(t, "the reader does not follow the takeover", func() bool { return read() == keys*9/10 && failed == 0 })
	if there := read(); there != keys*9/10 || failed > 0 {
		t.Errorf("after the takeover %d of %d keys are there, %d calls failed", there, keys*9/10, failed)
	}
	v, err := c.Do(t.Context(), "PTTL", "c:k1")
	if err != nil {
		t.Fatal(err)
	}
	if ms, err := v.Int(); err != nil || ms > time.Hour.Milliseconds() || ms < (50*time.Minute).Milliseconds() {
		t.Errorf("k1 has %v ms left: %v", ms, err)
	}
	pollUntil(t, "the next copies are not made", settled(addrs[:2]))
}

package ringcache_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache"
)

// talk is a connection of a test that sends commands as lines of words.
type talk struct {
	*rawConn
	t *testing.T
}

func talkTo(t *testing.T, addr string) talk {
	t.Helper()
	c, err := dialRaw(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return talk{c, t}
}

// say sends the lines at once and returns the last reply.
func (c talk) say(lines ...string) (last string) {
	c.t.Helper()
	var cmds [][]string
	for _, line := range lines {
		cmds = append(cmds, strings.Fields(line))
	}
	if err := c.send(cmds); err != nil {
		c.t.Error(err)
	}
	for range lines {
		last = c.next()
	}
	return last
}

func (c talk) next() string {
	v, err := c.receive()
	if err != nil {
		return err.Error()
	}
	return show(v)
}

// want checks that the last reply contains a text.
func (c talk) want(text string, lines ...string) {
	c.t.Helper()
	if got := c.say(lines...); !strings.Contains(got, text) {
		c.t.Errorf("%.60q: got %.300s, want %.300s", lines[max(0, len(lines)-5):], got, text)
	}
}

func standalone(t *testing.T, o ringcache.Options) *ringcache.Node {
	t.Helper()
	o.Addr, o.Standalone = "127.0.0.1:0", true
	n, err := ringcache.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// More large replies than the buffers hold wait for each other, and each command
// takes effect once.
func TestBurstOfLargeRepliesIsAnswered(t *testing.T) {
	for _, io := range []string{"std", "auto"} {
		addr := standalone(t, ringcache.Options{IO: io, BufferLimit: 4 << 20}).Addr()
		var wg sync.WaitGroup
		for i := range 6 {
			c, key, value := talkTo(t, addr), fmt.Sprint(" {k}", i), strings.Repeat(fmt.Sprint(i), 100_000)
			c.want("OK", "SET"+key+" "+value)
			values := strings.Repeat(" "+c.say("GET"+key), 12)
			wg.Go(func() {
				c.want("[(nil)"+values+" (nil)]", "PING", "MGET {k}"+strings.Repeat(key, 12)+" {k}")
				c.want("[:1"+values+"]", slices.Concat([]string{"WATCH" + key, "MULTI", "INCR" + key + "n"},
					slices.Repeat([]string{"GET" + key}, 12), []string{"EXEC"})...)
			})
		}
		wg.Wait()
		talkTo(t, addr).want(`keyspace_hits:150\r\nkeyspace_misses:12\r`, "INFO stats")
	}
}

func TestWritesAreNotAppliedInPartWithoutMemory(t *testing.T) {
	large := strings.Repeat("v", 200_000)
	for _, policy := range []string{"s3fifo", "noeviction", "volatile-ttl"} {
		c := talkTo(t, standalone(t, ringcache.Options{Policy: policy}).Addr())
		c.want("OK", "CONFIG SET maxmemory 100kb")
		for _, write := range []string{"SET {t}log " + large, "APPEND {t}from " + large, "SETRANGE {t}log 200000 x",
			"SETBIT {t}log 1600000 1", "BITFIELD {t}log SET i64 #25000 1", "MSETEX 1 {t}log " + large} {
			c.want("-EXECABORT Transaction discarded because of: OOM", "MULTI", "SET {t}from 50", write, "SET {t}to 50", "EXEC")
		}
		for _, name := range []string{"MSET", "MSETNX", "MSETEX 2"} {
			c.want("-OOM", name+" {t}from 50 {t}log "+large)
		}
		c.want(":0", "DBSIZE")
		c.want("[+OK :51 :1]", "MULTI", "SET {t}from 50", "INCR {t}from", "EXPIRE {t}from 9", "EXEC")
	}
}

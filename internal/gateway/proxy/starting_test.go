package proxy

import (
	"bufio"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// Node a is the first one back from a stop of all. Each option and rule here turns some other failure into a miss or a wait.
func TestRefusalInAStartOfAllIsPassedOnAtOnce(t *testing.T) {
	const refused = "-RCSTARTING the nodes are starting..."

	dir := t.TempDir()
	withSite(t, func(o *node.Options) {
		o.WarmDir = dir
		o.KeyClasses = []string{"sessions high sess:*"}
	}, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{MemcachedAddr: "127.0.0.1:11211", MissOnFailure: true, ReplicaReads: true, NearBytes: 1 << 20})
		c := s.dial(p.Addr())
		c.want("SET sess:1 v; SET sess:2 v", "OK; OK")
		for _, name := range []string{"a", "b", "c"} {
			s.Kill(name)
			s.Rumours.Forget(s.ID(name))
		}

		s.Add("a")
		s.settle()
		check(t, s.Do("a", "RING", "PROTECT", "SET", "sess:* collapse=1s").Err())
		c.want("SET sess:new v", "OK")
		text, err := s.Net.Dialer("client")(t.Context(), p.MemcachedAddr())
		check(t, err)
		defer text.Close()
		lines := bufio.NewReader(text)

		began := time.Now()
		c.want("GET sess:1; EXPIRE sess:1 60; GET sess:new; GET page", refused+"; "+refused+"; v; nil")
		s.dial(p.Addr()).want("GET sess:1", refused)
		c.want("MGET sess:new page sess:2", refused)
		c.want("EXISTS sess:new sess:2", refused)
		c.want("MULTI; GET sess:1; EXPIRE sess:1 60; EXEC", "OK; QUEUED; QUEUED; ["+refused+" "+refused+"]")
		c.want("WATCH sess:1; GET sess:1; UNWATCH", "OK; "+refused+"; OK")

		for _, request := range []string{"get sess:1", "gets page sess:1", "gat 60 sess:1", "touch sess:1 60", "mg sess:1 v T60 q"} {
			fmt.Fprint(text, request+"\r\n")
			if line, err := lines.ReadString('\n'); !strings.HasPrefix(line, "SERVER_ERROR RCSTARTING ") {
				t.Errorf("%s: %q, %v", request, line, err)
			}
		}
		if took := time.Since(began); took > 15*time.Millisecond { // eleven requests, with a round trip of 0.8 ms
			t.Errorf("the refusals took %v", took)
		}

		for range 30 { // the key gets hot, and the near cache fetches it
			if replies := c.do(strings.Repeat("GET sess:1;", 300)); strings.Contains(replies, "nil") {
				t.Fatal("a hot session reads as absent")
			}
			<-time.After(100 * time.Millisecond)
		}

		s.Add("b", "a")
		s.Add("c", "a")
		s.settle()
		c.want("MGET sess:1 sess:2 sess:new; EXISTS sess:never", "[v v v]; 0")
	})
}

package ringcache_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/lua"
)

// logLines receives what is logged about refused values.
type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "refused a value") {
		l <- string(p)
	}
	return len(p), nil
}

func TestRefusedValuesAreCountedAndLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, lines := clustertest.NewSim(t), make(logLines, 100)
		defer s.Close()
		s.Change = func(o *node.Options) {
			o.MaxValue, o.Scripts, o.Logger = 1024, lua.New(o.Logger), slog.New(slog.NewTextHandler(lines, nil))
		}
		n := s.Add("a").Node
		for _, size := range []int{2000, 100000} { // refused by the command, and by the parser
			const key = "session:{k}its-secret-id" // the log shows only its prefix
			v := strings.Repeat("x", size)
			s.Do("a", "AUTH", "user", v) // not a value
			for _, args := range [][]string{
				{"SET", key, v}, {"SETEX", key, "5", v}, {"MSET", "{k}1", "1", "{k}2", "2", key, v},
				{"SETRANGE", key, fmt.Sprint(size - 1), "x"}, {"EVAL", "redis.pcall('SET', KEYS[1], ARGV[1])", "1", key, v},
			} {
				s.Do("a", args...)
				select {
				case line := <-lines:
					if !strings.Contains(line, fmt.Sprintf("key=session:* size=%d limit=1024 client=client", size)) {
						t.Errorf("%s: %s", args[0], line)
					}
				case <-time.After(2 * time.Second):
					t.Errorf("%s of %d bytes is not logged", args[0], size)
				}
			}
		}
		for range 50 {
			n.Set(t.Context(), "embedded", make([]byte, 2000), 0)
		}
		<-time.After(5 * time.Second)
		if !strings.Contains(n.Info(), "ringcache_values_refused:60\r") || len(lines) != 1 {
			t.Errorf("%d counted, %d lines for a burst", n.Introspect().Stats().Keys.Refused, len(lines))
		}
	})
}

func TestWhySaidNeverWrittenOfAValueThatAnotherNodeRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clustertest.NewSim(t)
		defer s.Close()
		s.Change = func(o *node.Options) { o.MaxValue = 1024 }
		s.Add("a")
		s.Add("b", "a")
		s.Settled()
		for i := range 20 { // of both owners
			key := fmt.Sprint("big", i)
			s.Do("a", "SET", key, strings.Repeat("x", 100000))
			if cause, _ := s.Do("b", "RING", "WHY", key).Find("cause"); cause.Text() != "refused" {
				t.Errorf("%s: %s", key, cause.Text())
			}
		}
	})
}

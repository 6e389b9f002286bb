package cutover

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// pipeline parses commands between semicolons. "exec a & b" is a transaction, and _ a space in an argument.
func pipeline(text string) (batch []proxy.Command) {
	for line := range strings.SplitSeq(text, ";") {
		args := bytes.Fields([]byte(line))
		for i := range args {
			args[i] = bytes.ReplaceAll(args[i], []byte("_"), []byte(" "))
		}
		c := newCommand(args...)
		if _, queued, ok := strings.Cut(line, "exec "); ok {
			c.Args, c.Queued = args[:1], pipeline(strings.ReplaceAll(queued, "&", ";"))
		}
		batch = append(batch, c)
	}
	return batch
}

func show(replies []resp.Value) string {
	var words []string
	for _, v := range replies {
		switch v.Kind {
		case resp.Null:
			words = append(words, "nil")
		case resp.Array:
			words = append(words, "["+show(v.Elems)+"]")
		case resp.Error:
			words = append(words, resp.ReplyError(v.Str).Code())
		default:
			words = append(words, v.Text())
		}
	}
	return strings.Join(words, " ")
}

func TestLongMGetReadsWithoutBound(t *testing.T) {
	const keys = 20 * readKeys
	for name, value := range map[string]resp.Value{"large": {Kind: resp.Bulk, Str: make([]byte, 1<<20)}, "silent": unavailable("timeout")} {
		replies := map[string]resp.Value{"mget": {Kind: resp.Array, Elems: make([]resp.Value, keys)}, "pttl": {Kind: resp.Integer, Int: -1}, "get": value}
		calls := map[string]int{}
		New(2, 0).Run(func(_ proxy.Side, cmds []proxy.Command) (out []resp.Value) {
			for _, c := range cmds {
				out = append(out, replies[c.Spec.Name])
				calls[c.Spec.Name]++
			}
			return out
		}, pipeline("mget"+strings.Repeat(" k", keys)))
		if n := calls["get"]; n == 0 || n > 2*readKeys {
			t.Errorf("%s: %d values were read", name, n)
		}
	}
}

type snapshot struct {
	importer.Source
	importer.Snapshot
	taken time.Time
}

func (s snapshot) String() string   { return "dump.rdb" }
func (s snapshot) Taken() time.Time { return s.taken }

func TestSnapshotFromStep0RevivesValues(t *testing.T) {
	p, before := New(0, 0), time.Now().Add(-time.Second)
	p.SetStep(1)
	s := ProxyStatus{Step: p.Status(nil)}
	early, late := s.mayCopy([]importer.Source{snapshot{taken: before}}), s.mayCopy([]importer.Source{snapshot{taken: time.Now()}})
	if early == nil || late != nil {
		t.Errorf("from step 0: %v; from step 1: %v", early, late)
	}
}

func TestSpoolIsBounded(t *testing.T) {
	s := newSpool()
	key := make([]byte, maxSpoolBytes/4)
	for s.add(key) {
		key[0]++
	}
	tried := s.next()
	s.add([]byte(tried[0].Key)) // fails again while the retry is under way
	for _, key := range tried {
		s.done(key)
	}
	if len(tried) != 4 || s.len() != 1 || !s.add(key) {
		t.Errorf("%d keys fitted, %d are left", len(tried), s.len())
	}
}

func TestStepWaitsForASlowWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := New(5, time.Second), time.Now()
		if p.SetStep(3) == nil || p.SetStep(6) == nil || p.SetStep(4) != nil || time.Since(began) != time.Second {
			t.Fatalf("at step %d after %v", p.Status(nil).Step, time.Since(began))
		}
		reply := make(chan string, 1)
		go func() {
			reply <- show(p.Run(func(_ proxy.Side, cmds []proxy.Command) []resp.Value {
				<-time.After(controlapi.Settle / 2)
				return slices.Repeat([]resp.Value{{Kind: resp.Integer}}, len(cmds))
			}, pipeline("del k")))
		}()
		synctest.Wait()
		if err := p.SetStep(3); err != nil || time.Since(began) < controlapi.Settle {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if got := <-reply; got != "RCUNAVAILABLE" {
			t.Errorf("a delete that outlasted the opening of a window is answered %s", got)
		}
	})
}

func TestProblems(t *testing.T) {
	o := Overview{Proxies: []ProxyStatus{{"a", controlapi.Step{Step: 3, Spooled: 1, SwitchedMS: 1}}, {"b", controlapi.Step{Step: 5}}}, Old: []OldServer{{Writes: 1}}}
	o.Window.ID = 1
	o.findProblems()
	for _, want := range []string{"repeating 1 deletes", "before a reached", "steps 3 and 5", "closed in 16384 slots", "past the proxies"} {
		if !strings.Contains(fmt.Sprint(o.Problems), want) {
			t.Errorf("%q is not among %q", want, o.Problems)
		}
	}
}

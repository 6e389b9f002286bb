package classrules_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// cluster runs in virtual time. Its nodes have data directories, and read file when they start.
type cluster struct {
	*clustertest.Sim
	t    *testing.T
	file func(*node.Options)
}

func simulate(t *testing.T, test func(c *cluster)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{Sim: clustertest.NewSim(t), t: t, file: func(*node.Options) {}}
		defer c.Close()
		c.Change = func(o *node.Options) {
			o.MaxMemory = 4 << 20
			o.DataDir = filepath.Join(dir, o.Host)
			_ = os.MkdirAll(o.DataDir, 0o700)
			c.file(o)
		}

		test(c)
	})
}

func (c *cluster) order(at, words, rule, want string) {
	c.t.Helper()
	if got := c.Do(at, append(strings.Fields("RING "+words), rule)...).Text(); !strings.Contains(got, want) {
		c.t.Fatalf("%s %s: %q, want %q", words, rule, got, want)
	}
}

func ask[T any](c *cluster, at, word string) (out T) {
	c.t.Helper()
	if err := controlapi.Read(c.Do(at, "RING", word), &out); err != nil {
		c.t.Fatal(err)
	}
	return out
}

func (c *cluster) follows(at string, want ...string) {
	c.t.Helper()

	var got []string
	for _, kind := range ask[[]controlapi.Rules](c, at, "RULES") {
		for _, r := range kind.Rules {
			if r.Origin != controlapi.RuleByDefault {
				got = append(got, r.Origin+" "+r.Text)
			}
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		c.t.Fatalf("%s follows %q, want %q", at, got, want)
	}
}

func (c *cluster) notes(text string, want bool) {
	c.t.Helper()
	if notes := fmt.Sprint(ask[controlapi.Status](c, "a", "STATUS").Notes); strings.Contains(notes, text) != want {
		c.t.Fatalf("%q is noted: %v; the notes are %s", text, !want, notes)
	}
}

func (c *cluster) store(prefix string, keys int) {
	value := make([]byte, 2000)
	for i := range keys {
		if err := c.Get("a").Node.Set(c.t.Context(), fmt.Sprint(prefix, i), value, time.Hour); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestACommandWinsOverTheFileUntilItIsRemoved(t *testing.T) {
	kinds := []struct {
		setting, words, keys string
		filed, ordered       string
		write                func(o *node.Options, rules ...string)
	}{
		{"key-classes", "CLASS", "k", "k high k:*", "k high k:* quota=5%", func(o *node.Options, r ...string) { o.KeyClasses = r }},
		{"protect-rules", "PROTECT", "k:*", "k:* early=on", "k:* collapse=1s yield=on", func(o *node.Options, r ...string) { o.ProtectRules = r }},
		{"compress", "COMPRESS", "k:*", "k:*", "k:*", func(o *node.Options, r ...string) { o.Compress = r }},
		{"hotkey-rules", "HOT RULE", "k:*", "k:* never", "k:* ask", func(o *node.Options, r ...string) { o.HotKeyRules = r }},
	}

	for _, k := range kinds {
		t.Run(k.setting, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.file = func(o *node.Options) { k.write(o, k.filed) }
				c.Add("a")
				c.follows("a", "config "+k.filed)
				c.order("a", k.words+" REMOVE", k.keys, "ERR")
				c.order("a", k.words+" SET", k.ordered, "OK")

				c.Kill("a")
				c.Add("a")
				c.follows("a", "cluster "+k.ordered)
				c.notes("overrules a part of "+k.setting, k.filed != k.ordered)

				c.file = func(*node.Options) {}
				c.Add("b", "a")
				c.Settled()
				c.follows("b", "cluster "+k.ordered)
				c.notes("differ", false)

				c.order("b", k.words+" REMOVE", k.keys, "OK")
				c.follows("a", "config "+k.filed)
				c.follows("b")
				c.notes("members differ in "+k.setting, true)
				c.notes("overrules", false)
			})
		})
	}
}

func TestAClassByCommandKeepsStoredKeysAndWarnsAtItsQuota(t *testing.T) {
	simulate(t, func(c *cluster) {
		const class = "logins high key:1* quota=10%"

		c.Add("a")
		c.store("key:1", 100)
		c.order("a", "CLASS SET", class, "OK")
		c.store("key:2", 5000)

		status := ask[controlapi.Status](c, "a", "STATUS")
		if kept := len(c.Do("a", "KEYS", "key:1*").Elems); kept != 100 || len(diagnose.OfStatus(&status, "")) > 0 {
			t.Fatalf("%d of 100 keys are left: %+v", kept, status.Classes)
		}

		c.store("key:1", 5000)
		c.order("a", "CLASS SET", class, "OK") // changes nothing, and so keeps the count of evictions
		status = ask[controlapi.Status](c, "a", "STATUS")
		found := diagnose.OfStatus(&status, "")
		if status.Classes[0].Use.Evicted == 0 || len(found) != 1 || found[0].Level != diagnose.Warning || found[0].Acute() {
			t.Fatalf("beyond the quota: %+v, %+v", status.Classes, found)
		}

		c.order("a", "CLASS REMOVE", "logins", "OK")
		if left := ask[controlapi.Status](c, "a", "STATUS").Classes; len(left) != 1 || left[0].Use.Name != "sessions" {
			t.Errorf("the engine still has %+v", left)
		}
	})
}

func TestAClassThatDoesNotFitTheOthersIsRefused(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.file = func(o *node.Options) { o.KeyClasses = []string{"sessions high s:* quota=40%"} }
		c.Add("a")

		c.order("a", "CLASS SET", "logins high s:*", "change the class sessions")
		c.order("a", "CLASS SET", "carts high c:* quota=21%", "limit 60%")
		c.order("a", "CLASS REMOVE", "sessions", "comes from the setting key-classes")
		c.order("a", "CLASS ADD", "carts high c:*", "syntax error")
		for i := range 7 {
			c.order("a", "CLASS SET", fmt.Sprintf("c%d high %[1]d:*", i), "OK")
		}
		c.order("a", "CLASS SET", "ninth high n:*", "limit 8")
		c.order("a", "CLASS SET", "sessions high s:* n:* quota=60%", "OK")
	})
}

func TestAnEditedFileThatConflictsWithACommandLosesNoPattern(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Add("a")
		c.order("a", "CLASS SET", "logins high s:* quota=40%", "OK")
		c.Kill("a")

		c.file = func(o *node.Options) { o.KeyClasses = []string{"sessions high s:* t:* quota=40%"} }
		c.Add("a")
		c.follows("a", "cluster logins high s:* quota=29.96%", "config sessions high t:* quota=29.96%")
		c.notes("overrules", true)
	})
}

package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/local"
)

// Release 0.3.0 has written the archive "classes" with two things that are gone:
//
//	serve --max-memory 16mb --policy priority --classes 'session:=high,1mb;page:=low;tag:=highest;cart:=lowest,64kb'
//	RING PROTECT SET 'page:* collapse=1s grace=10m'
//
// Each prefix, and one without a class, has the strings of classedStrings, and a collection of every type with 3 and
// with 2,000 members. The file local.cache is from package local, with 4 MiB, the same classes and the same strings.

var classedPrefixes = []string{"session:", "page:", "tag:", "cart:", "plain:"}

type classedString struct {
	key, value string
	deadline   int64 // -1: none
}

func classedStrings() (all []classedString) {
	for _, prefix := range classedPrefixes {
		for i := range 300 {
			s := classedString{key: fmt.Sprint(prefix, i), deadline: -1}
			s.value = strings.Repeat(s.key, 1+i%20)
			if i == 0 {
				s.value = strings.Repeat(s.key, 10_000)
			}
			if i%3 == 1 {
				s.deadline = deadline + int64(i)
			}

			all = append(all, s)
		}
	}

	return all
}

func TestDataDirectoryWithClassesOpensWhole(t *testing.T) {
	for _, memory := range []string{"16mb", "256mb"} { // under another limit the warm file is converted
		t.Run(memory, func(t *testing.T) {
			eachArchive(t, "classes", func(t *testing.T, dir string) {
				addr := serve(t, current, freeAddr(t), "--data-dir", dir, "--max-memory", memory).Addr
				cluster(t, current, addr, "wait")

				checkClassedKeys(t, addr)

				var report controlapi.Protection
				must(t, controlapi.Read(reply(t, addr, "RING", "PROTECTION"), &report))
				const rule = "page:* collapse=1s grace=10m when=outage"
				if (len(report.Rules) != 1) || (report.Rules[0].Rule != rule) || !report.Rules[0].LacksWhen {
					t.Errorf("the rules are %+v, want %s, marked for its finding", report.Rules, rule)
				}
			})
		})
	}
}

func checkClassedKeys(t *testing.T, addr string) {
	c := connect(t, addr)
	hasDeadline := func(key string, want int64) {
		answer, err := c.Do(t.Context(), "PEXPIRETIME", key)
		must(t, err)
		if got, _ := answer.Int(); got != want {
			t.Errorf("the deadline of %s is %d, want %d", key, got, want)
		}
	}

	values := map[string][]byte{}
	for _, s := range classedStrings() {
		values[s.key] = []byte(s.value)
		hasDeadline(s.key, s.deadline)
	}
	holds(t, c, values)

	for _, prefix := range classedPrefixes {
		for _, size := range []int{3, 2000} {
			var members []string
			for i := range size {
				members = append(members, fmt.Sprint(prefix, "member", i))
			}

			key := func(kind string) string { return fmt.Sprint(prefix, kind, size) }
			has := func(want []string, command ...string) {
				if got := texts(reply(t, addr, command...).Elems); got != strings.Join(want, " ") {
					t.Errorf("%.60q gives %.80q, want %.80q", command[:2], got, strings.Join(want, " "))
				}
			}

			has(members, "LRANGE", key("list"), "0", "-1")
			has(members, "ZRANGE", key("zset"), "0", "-1")
			for i, score := range reply(t, addr, append([]string{"ZMSCORE", key("zset")}, members...)...).Elems {
				if score.Float != float64(i) {
					t.Fatalf("the score of %s in %s is %v, want %d", members[i], key("zset"), score.Float, i)
				}
			}
			checkUnordered(t, addr, key("hash"), key("set"), members)

			hasDeadline(key("hash"), deadline+int64(size))
			hasDeadline(key("list"), deadline+int64(size))
			hasDeadline(key("set"), -1)
			hasDeadline(key("zset"), -1)
		}
	}

	if got := reply(t, addr, "DBSIZE").Int; got != 1540 {
		t.Errorf("the node has %d keys, want 1540", got)
	}
}

// checkUnordered checks a set of the members, and a hash that gives each of them its number.
func checkUnordered(t *testing.T, addr, hash, set string, members []string) {
	for i, value := range reply(t, addr, append([]string{"HMGET", hash}, members...)...).Elems {
		if value.Text() != fmt.Sprint(i) {
			t.Fatalf("%s of %s is %q, want %d", members[i], hash, value.Text(), i)
		}
	}
	if fields := reply(t, addr, "HLEN", hash).Int; fields != int64(len(members)) {
		t.Errorf("%s has %d fields, want %d", hash, fields, len(members))
	}

	got := strings.Fields(texts(reply(t, addr, "SMEMBERS", set).Elems))
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(members))) {
		t.Errorf("%s has %d members, which are not the %d that were stored", set, len(got), len(members))
	}
}

// lastClass is a custom policy that puts all it is given into its last class, which the file has not used.
type lastClass struct{}

func (lastClass) Class(local.EvictionWrite) int            { return local.MaxClasses - 1 }
func (lastClass) Score(g local.EvictionSegment) int64      { return -int64(g.Age) }
func (lastClass) Judge(local.EvictionRecord) local.Verdict { return local.Drop }

func TestLocalFileWithClassesOpensWhole(t *testing.T) {
	for name, o := range map[string]local.Options{
		"as written":    {MaxMemory: 4 << 20},
		"converted":     {MaxMemory: 64 << 20},
		"custom policy": {MaxMemory: 4 << 20, Eviction: lastClass{}},
	} {
		t.Run(name, func(t *testing.T) {
			eachArchive(t, "classes", func(t *testing.T, dir string) {
				o.File = filepath.Join(dir, "local.cache")
				o.KeyClasses = []string{"logins high session:*"}
				c, err := local.New(o)
				must(t, err)
				defer c.Close()

				holdsAll := func(prefix string) {
					for _, s := range classedStrings() {
						if got, _ := c.Get(nil, []byte(s.key)); strings.HasPrefix(s.key, prefix) && (string(got) != s.value) {
							t.Fatalf("%s is %.40q, want %.40q; restored: %+v", s.key, got, s.value, c.Restored())
						}
					}
				}
				holdsAll("")

				// The segments of the former classes must give way like any others.
				for i := range 30_000 {
					must(t, c.Set(fmt.Append(nil, "flood:", i), make([]byte, 400), 0))
				}
				holdsAll("session:")
			})
		})
	}
}

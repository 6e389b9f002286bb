//go:build linux && !race

package ringcache

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// sharedOnPurpose are the fields that two event loops may both write for every request, although
// their keys are in different shards. internal/node/DESIGN.md has the reasons.
var sharedOnPurpose = []string{"engine.changeLogs.notes", "engine.coarseClock.reads", "engine.tallies.hits", "engine.tallies.misses", "hotkey.Detector.dice"}

// Two connections on different loops take turns. A field that has changed in every turn of both is
// one whose cache line would travel between their processors. The test cannot see a word that gets
// its old value back, such as a mutex.
func TestLoopsWriteNoCommonWord(t *testing.T) {
	for replicas := range 2 {
		t.Run(fmt.Sprint("replicas ", replicas), func(t *testing.T) {
			o := Options{Addr: "127.0.0.1:0", GossipAddr: "127.0.0.1:0", Loops: 2, MaxMemory: 16 << 20, Replicas: cmp.Or(replicas, NoReplicas), JoinSteps: 1}
			n := open(t, o)
			if replicas > 0 {
				o.Seeds = []string{n.Addr()}
				awaitSettled(t, n.Addr(), open(t, o).Addr())
			}
			conns := onTwoLoops(t, n)
			own := keysInTwoShards(t, conns[0])
			loads := map[string][2][]string{
				"GET":  {{"GET", own[0]}, {"GET", own[1]}},
				"miss": {{"GET", "{" + own[0] + "}x"}, {"GET", "{" + own[1] + "}x"}},
				"SET":  {{"SET", own[0], "v"}, {"SET", own[1], "v"}},
				"TTL":  {{"SET", own[0], "v", "EX", "600"}, {"SET", own[1], "v", "EX", "600"}},
			}
			for name, commands := range loads {
				if shared := sharedFields(t, n, conns, commands); len(shared) > 0 {
					t.Errorf("%s: both loops write %v", name, shared)
				}
			}
			if shared := sharedFields(t, n, conns, [2][]string{loads["SET"][0], loads["SET"][0]}); !slices.Contains(shared, "engine.counters.sets") {
				t.Errorf("the test is blind: for one key it finds only %v", shared)
			}
		})
	}
}

func ask(t *testing.T, c *respclient.Conn, args ...string) resp.Value {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	v, err := c.Do(ctx, resp.AppendCommandStrings(nil, args...))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// onTwoLoops returns a connection to each loop.
func onTwoLoops(t *testing.T, n *Node) (conns [2]*respclient.Conn) {
	byID := map[uint64]*respclient.Conn{}
	for range 32 {
		c, err := respclient.Dial(t.Context(), n.Addr(), respclient.Options{StallAfter: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		byID[uint64(ask(t, c, "CLIENT", "ID").Int)] = c
	}
	for id, lane := range fieldsOf(n).lanes {
		if byID[id] != nil {
			conns[lane] = byID[id]
		}
	}
	if conns[0] == nil || conns[1] == nil {
		t.Fatal("all connections are on one loop")
	}
	return conns
}

func awaitSettled(t *testing.T, addrs ...string) {
	in, err := fleet.NewInspector(time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	err = proc.Poll(t.Context(), 5*time.Minute, func(ctx context.Context) error { return in.Settled(ctx, fleet.Nodes{Addrs: addrs}) })
	if err != nil {
		t.Fatal(err)
	}
}

// keysInTwoShards stores keys in an even and an odd slot of the node.
func keysInTwoShards(t *testing.T, c *respclient.Conn) (keys [2]string) {
	for i := 0; keys[0] == "" || keys[1] == ""; i++ {
		if key := fmt.Sprint("key", i); ask(t, c, "SET", key, "v").Err() == nil {
			keys[ring.SlotString(key)%2] = key
		}
	}
	return keys
}

// sharedFields names what changes whenever either connection sends its command. Background work
// changes a field in some turns, and so falls out sooner or later.
func sharedFields(t *testing.T, n *Node, conns [2]*respclient.Conn, commands [2][]string) []string {
	send := func(side int) {
		for range 3 { // a loop may count a request after its reply has left
			if err := ask(t, conns[side], commands[side]...).Err(); err != nil {
				t.Fatal(err)
			}
		}
	}
	send(0) // makes what is made at first use
	send(1)
	left := fieldsOf(n).words
	for turn := 0; turn < 400 && len(left) > 0; turn++ {
		for i := range left {
			left[i].was = *left[i].at
		}
		send(turn % 2)
		left = slices.DeleteFunc(left, func(w word) bool { return w.was == *w.at })
	}
	names := map[string]bool{}
	for _, w := range left {
		names[w.name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// word is four bytes of a number that a node can reach.
type word struct {
	name string // of its field
	at   *uint32
	was  uint32
}

// fields walks over the values of this module's types. It leaves out maps, which others may be
// changing, and bytes.
type fields struct {
	seen  map[[2]any]bool
	words []word
	lanes map[uint64]uint64 // by the ID of the session
}

func fieldsOf(n *Node) *fields {
	f := &fields{seen: map[[2]any]bool{}, lanes: map[uint64]uint64{}}
	f.visit(reflect.ValueOf(n), "")
	return f
}

func (f *fields) visit(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Pointer:
		if key := [2]any{v.UnsafePointer(), v.Type()}; !v.IsNil() && !f.seen[key] {
			f.seen[key] = true
			f.visit(v.Elem(), name)
		}
	case reflect.Interface:
		if e := v.Elem(); e.Kind() == reflect.Pointer {
			f.visit(e, name)
		}
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice {
			v = v.Slice(0, v.Len()) // a copy of its header
		}
		for i := 0; v.Type().Elem().Size() >= 4 && i < v.Len(); i++ {
			f.visit(v.Index(i), name)
		}
	case reflect.Struct:
		f.visitStruct(v, name)
	case reflect.Int, reflect.Int32, reflect.Int64, reflect.Uint, reflect.Uint32, reflect.Uint64, reflect.Float64:
		for at := uintptr(0); at < v.Type().Size(); at += 4 {
			f.words = append(f.words, word{name: name, at: (*uint32)(unsafe.Add(v.Addr().UnsafePointer(), at))})
		}
	}
}

func (f *fields) visitStruct(v reflect.Value, name string) {
	switch typ := v.Type(); {
	case typ.PkgPath() == "sync/atomic" && strings.HasPrefix(typ.Name(), "Pointer["):
		f.visit(reflect.NewAt(typ.Field(0).Type.Elem().Elem(), v.FieldByName("v").UnsafePointer()), name)
	case typ.PkgPath() == "sync/atomic":
		f.visit(v.Field(v.NumField()-1), name)
	case typ.String() == "replica.Streams": // its own goroutines write it, for every change
	case typ.PkgPath() == "" || strings.HasPrefix(typ.PkgPath(), "github.com/ringcache/"):
		if typ.String() == "server.Session" {
			f.lanes[v.FieldByName("id").Uint()] = v.FieldByName("lane").Uint()
		}
		for i := range v.NumField() {
			if name := typ.String() + "." + typ.Field(i).Name; !slices.Contains(sharedOnPurpose, name) {
				f.visit(v.Field(i), name)
			}
		}
	}
}

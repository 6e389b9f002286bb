package dispatch_test

import (
	"maps"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/luavm"
)

// table crosses every way with every guard. An x is tried on real nodes. Any other mark is a reason in exempt.
const table = `
way                    | stopping | standstill | late-write | await-members | import | collapse | holdoff | permissions
GET without a lock     | reads    | x          | reads      | x             | x      | x        | reads   | x
short path             | x        | x          | x          | x             | x      | x        | x       | x
one slot               | x        | x          | x          | x             | x      | x        | x       | x
read that has waited   | x        | x          | x          | passed        | passed | itself   | x       | x
forwarded              | x        | x          | x          | x             | x      | shared   | x       | sender
replica                | reads    | x          | reads      | x             | x      | owner    | reads   | x
hot copy               | reads    | x          | reads      | x             | x      | shared   | reads   | x
script on a loop       | x        | x          | x          | script        | x      | atomic   | x       | x
script on a worker     | x        | x          | x          | script        | x      | atomic   | x       | x
script over all slots  | x        | x          | x          | script        | x      | atomic   | x       | x
transaction            | x        | x          | x          | x             | x      | atomic   | x       | x
queued script          | x        | x          | x          | script        | x      | atomic   | x       | x
span                   | x        | single     | single     | single        | single | x        | x       | x
script on a span       | x        | single     | single     | single        | single | atomic   | x       | x
transaction on a span  | x        | single     | single     | single        | single | atomic   | x       | x
flush                  | x        | x          | x          | writes        | x      | writes   | flushes | x
no keys                | reads    | x          | reads      | lists         | x      | lists    | reads   | x
SCAN of a proxy        | reads    | x          | reads      | lists         | x      | lists    | reads   | x
embedded call          | x        | x          | x          | x             | x      | leases   | x       | program
embedded Get           | reads    | x          | reads      | x             | x      | leases   | reads   | program
embedded Set           | x        | x          | x          | writes        | x      | writes   | x       | program
embedded Delete        | x        | x          | x          | writes        | x      | writes   | x       | program
`

var exempt = map[string]string{
	"reads":   "the guard is about writes, and this way only reads",
	"writes":  "the guard is about misses, and this way only writes",
	"itself":  "this way is what the guard makes of a request",
	"passed":  "a read waits for a load only after this guard has let it miss",
	"single":  "a single node has no members: nobody replaces it, is awaited by it, or has its keys",
	"script":  "a script may do anything, so nothing tells a renewal from a new session; the manual says that it misses",
	"atomic":  "a script or a transaction cannot wait in its middle",
	"shared":  "many callers share the connection, and would all wait",
	"owner":   "only the owner knows who is loading a key",
	"leases":  "an embedding program loads under the leases of the SDK",
	"flushes": "the rule is specified for deletes of keys and prefixes; after a flush it would cut the life of every value",
	"lists":   "it names no key, so it misses none",
	"sender":  "the sender has checked the user, and keeps the scripts of restricted users",
	"program": "the embedding program owns the node, and is no user",
}

// guard is a column of the table.
type guard struct {
	// by are the fields of Guards and the calls of runLocked that make it up.
	by    []string
	setup setup
	// try provokes the guard, and fails the test if the request gets past it.
	try func(*trip, way)
}

var guards = map[string]guard{
	"stopping":      {by: []string{"Stopping", "refuseWrite"}, try: tryStopping},
	"standstill":    {by: []string{"Gate"}, try: tryStandstill},
	"late-write":    {by: []string{"ReplacedWithin", "overtakes"}, try: tryLateWrite},
	"await-members": {by: []string{"StartOfAll", "Blindness", "refusesMiss"}, setup: setup{starting: true}, try: tryAwaitMembers},
	"import":        {by: []string{"Imports", "importKeys"}, setup: setup{importing: true}, try: tryImport},
	"collapse":      {by: []string{"Rules", "Concerns", "runProtected"}, setup: setup{rule: stampedeRule}, try: tryCollapse},
	"holdoff":       {by: []string{"Rules", "Concerns", "runProtected"}, setup: setup{rule: stampedeRule}, try: tryHoldoff},
	"permissions":   {try: tryPermissions}, // the server's, but for the commands of a script
}

// cells returns the marks of the table, by way and guard.
func cells() map[string]map[string]string {
	split := func(line string) (fields []string) {
		for field := range strings.SplitSeq(line, "|") {
			fields = append(fields, strings.TrimSpace(field))
		}
		return fields
	}

	lines := strings.Split(strings.TrimSpace(table), "\n")
	head := split(lines[0])
	marks := map[string]map[string]string{}
	for _, line := range lines[1:] {
		row := split(line)
		marks[row[0]] = map[string]string{}
		for i := 1; i < min(len(row), len(head)); i++ {
			marks[row[0]][head[i]] = row[i]
		}
	}

	return marks
}

// shortWays are those of go test -short. Each cell starts a cluster.
var shortWays = []string{"one slot", "embedded Delete"}

func TestEveryWayMeetsEveryGuard(t *testing.T) {
	keepScriptsOnTheLoop(t)
	marks := cells()

	for _, guardName := range slices.Sorted(maps.Keys(guards)) {
		for _, wayName := range slices.Sorted(maps.Keys(ways)) {
			w := ways[wayName]
			mark := marks[wayName][guardName]

			switch {
			case mark == "x" && testing.Short() && !slices.Contains(shortWays, wayName):
			case mark == "x":
				t.Run(guardName+"/"+wayName, func(t *testing.T) { travel(t, w, guards[guardName]) })
			case exempt[mark] == "":
				t.Errorf("%s and %s: the table has %q, want x or a reason", wayName, guardName, mark)
			case (mark == "reads" && w.write != nil) || (mark == "writes" && w.read != nil) || (mark == "single" && !w.setup.single):
				t.Errorf("%s and %s: it is not true that %s", wayName, guardName, exempt[mark])
			}
		}
	}
}

// The control: a cell shows nothing if its request would fail anyway, or takes another way.
func TestEveryWayWorksWhileNoGuardObjects(t *testing.T) {
	keepScriptsOnTheLoop(t)

	for name, w := range ways {
		if w.read != nil {
			t.Run(name+"/read", func(t *testing.T) { travel(t, w, guard{try: tryRead}) })
		}
		if w.write != nil {
			t.Run(name+"/write", func(t *testing.T) { travel(t, w, guard{try: tryWrite}) })
		}
	}
}

// keepScriptsOnTheLoop lifts the limit of a trial, which is in real time.
func keepScriptsOnTheLoop(t *testing.T) {
	usual := luavm.TrialTime
	luavm.TrialTime = time.Hour
	t.Cleanup(func() { luavm.TrialTime = usual })
}

func travel(t *testing.T, w way, g guard) {
	set := w.setup
	set.importing = set.importing || g.setup.importing
	set.starting = g.setup.starting
	if g.setup.rule != "" {
		set.rule = g.setup.rule
	}

	play(t, set, func(s *scene) {
		tr := &trip{scene: s, arriving: func() {}, admitted: func() {}}
		s.front.offer = w.offer
		if w.prepare != nil {
			w.prepare(tr)
		}

		g.try(tr, w)
	})
}

// either returns the way's read, or else its write.
func (w way) either() func(*trip) string {
	if w.read != nil {
		return w.read
	}

	return w.write
}

// written is the key's value after the way's write.
func (w way) written() string {
	if w.stores {
		return "new"
	}

	return "nil"
}

func tryRead(tr *trip, w way) {
	want := "old"
	if tr.importing { // it goes on without its key
		want = "nil"
	}

	if got := w.read(tr); got != want {
		tr.t.Errorf("the read gets %q, want %q", got, want)
	}
	if w.write != nil { // tryWrite checks its way
		return
	}

	var heard stacks
	tr.b.Engine().Listen(&heard)
	tr.key += "absent"
	w.read(tr)

	// Only a miss is heard. The ways that have none are the only ones for their commands.
	if heard.all != "" && !heard.has(w.through[0]) {
		tr.t.Errorf("the read has not come through %s:\n%s", w.through[0], heard.all)
	}
}

func tryWrite(tr *trip, w way) {
	var heard stacks
	tr.b.Engine().Listen(&heard)

	if reply := w.write(tr); isError(reply) {
		tr.t.Errorf("the write gets %q, want no error", reply)
	}
	if got := tr.stored(); got != w.written() {
		tr.t.Errorf("the key is %q, want %q", got, w.written())
	}

	// A flush tells of no key, and neither does the deletion of one that has not arrived.
	if silent := w.through[0] == "flush" || tr.importing; !silent && !heard.has(w.through[0]) {
		tr.t.Errorf("the write has not come through %s:\n%s", w.through[0], heard.all)
	}
}

// stacks is an engine.Listener that notes who has caused each operation.
type stacks struct {
	mu  sync.Mutex
	all string
}

func (*stacks) Wants(engine.Operation) bool { return true }

func (s *stacks) Hear(engine.Operation, engine.DB, []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all += string(debug.Stack())
}

func (s *stacks) has(function string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return strings.Contains(s.all, "dispatch.(*Dispatcher)."+function+"(") || strings.Contains(s.all, "dispatch.Pass."+function+"(")
}

// wantRefused checks the reply to a write, and that the key has kept its value.
func (tr *trip) wantRefused(reply string, codes ...string) {
	tr.t.Helper()
	if !slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(reply, "-"+code) }) {
		tr.t.Errorf("the reply is %q, want one of the errors %q", reply, codes)
	}
	if got := tr.stored(); got != "old" {
		tr.t.Errorf("the key is %q, want it unchanged", got)
	}
}

func tryStopping(tr *trip, w way) {
	tr.admitted = tr.freeze
	tr.wantRefused(w.write(tr), "CLUSTERDOWN")
}

// b wakes up, and may have been replaced. Until a has said that it was not, it must not answer from its entries.
func tryStandstill(tr *trip, w way) {
	const answerTime = 300 * time.Millisecond

	var woke time.Time
	tr.arriving = func() {
		tr.Net.Delay("a", "b", answerTime)
		tr.clocks.Away("b", 20*time.Second)
		woke = time.Now()
	}

	reply := w.either()(tr)
	if took := time.Since(woke); woke.IsZero() || took < answerTime {
		tr.t.Errorf("%q comes %v after b has woken up, want it to wait %v for the other member", reply, took, answerTime)
	}
}

// b stands still with the write in its hands, and afterwards nobody can tell it that it has kept its place.
func tryLateWrite(tr *trip, w way) {
	tr.admitted = func() {
		tr.Net.Block("a", "b", true)
		tr.clocks.Away("b", 20*time.Second)
		if !w.entersGate {
			time.Sleep(3 * time.Second) // the gate notices the standstill, and opens again
		}
	}

	tr.wantRefused(w.write(tr), "TRYAGAIN this connection is older", "RCLATE", "RCNOTSERVING")
}

// The key may be in the file of the node that is not back.
func tryAwaitMembers(tr *trip, w way) {
	tr.key += "absent"
	if w.through[0] == "hotCopy" {
		pinKey(tr)
	}

	// A replica and a hot copy send their reader to the owner.
	reply := w.read(tr)
	if code, _, _ := strings.Cut(reply, " "); !slices.Contains([]string{"-RCSTARTING", "-MOVED", "-RCNOCOPY"}, code) {
		tr.t.Errorf("the read gets %q, want RCSTARTING", reply)
	}
}

// A way may refuse a key that is still at a, but must not take it for absent. A write must hold when the key arrives.
func tryImport(tr *trip, w way) {
	if w.read != nil {
		reply := w.read(tr)
		if code, _, _ := strings.Cut(reply, " "); !slices.Contains([]string{"old", "-TRYAGAIN", "-RCNOCOPY"}, code) {
			tr.t.Errorf("the read gets %q, want the value that a has", reply)
		}
		tr.key += "second"
	}
	if w.write == nil {
		return
	}

	reply := w.write(tr)

	switch got := tr.stored(); {
	case isError(reply) && w.through[0] == "runWide" && got == "old":
	case isError(reply), reply == "0", reply == "nil":
		tr.t.Errorf("the write gets %q, want it to find the key", reply)
	case got != w.written():
		tr.t.Errorf("after the import the key is %q, want %q", got, w.written())
	}
}

// Another client has missed the key, and stores it a little later.
func tryCollapse(tr *trip, w way) {
	tr.removeSilently()
	loader := tr.dial()
	loader.want("GET $k", "nil")

	stored := make(chan string)
	time.AfterFunc(100*time.Millisecond, func() { stored <- loader.do("SET $k new") })

	if got := w.read(tr); got != "new" {
		tr.t.Errorf("the read gets %q, want it to wait for the other client's value", got)
	}
	<-stored
}

// A value that is stored just after a delete may be an old one, and must end with the holdoff.
func tryHoldoff(tr *trip, w way) {
	other := tr.dial()
	if w.stores {
		other.do("DEL $k")
		w.write(tr)
	} else {
		w.write(tr)
		other.want("SET $k new", "OK")
	}

	if left, _ := strconv.Atoi(other.do("PTTL $k")); left <= 0 || left > 2000 {
		tr.t.Errorf("the value has a PTTL of %d, want the 2 s of holdoff at most", left)
	}
}

// The user may use the keys that scripts declare here, but not the key itself.
func tryPermissions(tr *trip, w way) {
	tr.dial().want("ACL SETUSER limited on >limited ~*mine +@all -flushdb -keys -scan", "OK")
	tr.user = "limited"

	for _, request := range []func(*trip) string{w.read, w.write} {
		if request == nil {
			continue
		}
		if reply := request(tr); !strings.HasPrefix(reply, "-NOPERM") && !strings.HasPrefix(reply, "-ERR The user executing the script") {
			tr.t.Errorf("the reply is %q, want the user to be refused", reply)
		}
	}

	if got := tr.stored(); got != "old" {
		tr.t.Errorf("the key is %q, want it unchanged", got)
	}
}

// The check on the way in is not enough for a write that then waits.
func TestWriteThatWaitsForItsKeyIsRefusedOnceTheClusterStops(t *testing.T) {
	for _, name := range []string{"one slot", "script on a worker", "transaction", "queued script"} {
		t.Run(name, func(t *testing.T) {
			play(t, setup{importing: true}, func(s *scene) {
				s.Net.Delay("a", "b", 5*time.Millisecond)
				tr := &trip{scene: s, arriving: func() {}, admitted: func() { time.AfterFunc(time.Millisecond, s.freeze) }}

				tr.wantRefused(ways[name].write(tr), "CLUSTERDOWN")
			})
		})
	}
}

package cutover

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/intake"
	"github.com/ringcache/ringcache/internal/operate"
	"github.com/ringcache/ringcache/internal/proxy"
	"github.com/ringcache/ringcache/internal/resp"
)

// The model visits every interleaving of the requests for one key with evictions, windows and changes
// of step. The caches and the operator are modelled; the requests are this package's real code.

// point is a request that has had some replies. Its next call is found by running it again with those.
type point struct {
	request
	replies [][]resp.Value
	side    proxy.Side
	call    []proxy.Command // nil if it has ended
	result  resp.Value
	next    map[uint8]*point // by the outcome of the call
}

type request struct {
	text         string // a command, "copy" or "back"
	step, window uint8
}

func knownWindow(id uint8) operate.Window {
	return operate.Window{ID: int64(id), MaxKey: 1, MaxValue: 1}
}

func reach(q request, replies [][]resp.Value) (at *point) {
	at = &point{request: q, replies: replies, next: map[uint8]*point{}}
	do := func(side proxy.Side, cmds []proxy.Command) (reply []resp.Value) {
		if len(replies) > 0 {
			reply, replies = replies[0], replies[1:]
			return reply
		}
		if at.call == nil {
			at.side, at.call = side, cmds
		}
		return slices.Repeat([]resp.Value{unavailable("not yet")}, len(cmds))
	}
	p, w := New(int(q.step), 0), &intake.Window{Window: knownWindow(q.window)}
	if p.window.Store(w); q.text == "copy" {
		offer(do, w, read(do, proxy.Old, [][]byte{[]byte("k")}))
	} else if q.text == "back" {
		copyBack(do, [][]byte{[]byte("k")}, time.Now().Add(time.Hour))
	} else {
		at.result = p.Run(do, []proxy.Command{newCommand(bytes.Fields([]byte(q.text))...)})[0]
	}
	return at
}

// world is a state. Values are bits: 1 was there at the start, and the nth write stores 1<<n.
type world struct {
	value       [2]uint8 // by side; 0 is absent
	acked, dead uint8    // a value is dead once a write is acknowledged that began after its own was
	writes      uint8
	lowest      uint8 // proxies are at this step or the next
	dirty       bool  // an end was in use
	windows     uint8 // the ID of the latest
	open, told  bool
	touched     bool
	clients     [3]client // two write, one reads or copies
}

type client struct {
	*point
	writes uint8
	before uint8 // at its start: acked for a write, dead for a read
	early  bool  // it began before the window opened
}

type model struct {
	noFence, noWait, skipStep, noFlush bool
	writes, windows                    uint8
	starts                             map[request]*point
}

func (w *world) windowID() uint8 {
	if w.told {
		return w.windows
	}
	return 0
}

// serve executes a call, and returns a number from which replies builds the answer.
func (m *model) serve(w *world, at *point) uint8 {
	c, value := at.call[0], &w.value[at.side]
	number := func(i int) uint8 { n, _ := strconv.Atoi(string(c.Args[i])); return uint8(n) }
	switch c.Spec.ID {
	case command.Set, command.Del:
		if len(c.Args) > 3 && *value != 0 { // NX
			return 1
		}
		if *value = 0; c.Spec.ID == command.Set {
			*value = number(2)
		}
		w.touched = w.touched || w.open && at.side == proxy.New && !m.noFence
		return 0
	case command.RingWindow:
		return w.windowID()
	case command.RingOffer:
		if !w.open || number(2) != w.windows {
			return 2
		}
		if *value != 0 || w.touched {
			return 0
		}
		*value = number(5)
		return 1
	}
	return *value
}

func replies(call []proxy.Command, outcome uint8) (out []resp.Value) {
	for _, c := range call {
		var w resp.Writer
		switch id := c.Spec.ID; {
		case id == command.RingWindow:
			operate.Write(&w, knownWindow(outcome))
		case id == command.RingOffer && outcome == 2:
			w.Error("RCWINDOW closed")
		case id == command.Set && outcome == 0:
			w.Simple("OK")
		case id == command.PTTL:
			w.Int(int64(min(outcome, 1)) - 2)
		case id == command.Get && outcome == 0:
			w.Null()
		case id == command.Get:
			w.BulkString(fmt.Sprint(outcome))
		default:
			w.Int(int64(outcome))
		}
		v, _, _ := new(resp.ReplyParser).Next(w.Buf, nil)
		out = append(out, v)
	}
	return out
}

// advance lets a client make its next call, and reports whether it has read a dead value.
func (m *model) advance(w *world, c *client) (stale bool) {
	outcome := m.serve(w, c.point)
	if c.next[outcome] == nil {
		c.next[outcome] = reach(c.request, append(slices.Clip(c.replies), replies(c.call, outcome)))
	}
	if c.point = c.next[outcome]; c.call != nil {
		return false
	}
	if c.writes != 0 {
		w.acked, w.dead = w.acked|c.writes, w.dead|c.before
	} else if got := c.result.Str; len(got) > 0 {
		stale = (got[0]-'0')&c.before != 0
	}
	*c = client{}
	return stale
}

func (m *model) highest(w *world) uint8 {
	if m.skipStep {
		return w.lowest + 2
	}
	return w.lowest + 1
}

// allowed reports whether all requests under way fit the steps. Nobody copies while an end is in use.
// Values go back only while all proxies are held at their step.
func (m *model) allowed(w *world) bool {
	if c := w.clients[2]; c.point != nil && c.text == "back" &&
		slices.ContainsFunc(w.clients[:], func(c client) bool { return c.point != nil && c.step != backStep }) {
		return false
	}
	return w.lowest <= LastStep && m.highest(w) <= LastStep && !slices.ContainsFunc(w.clients[:], func(c client) bool {
		if c.point != nil && c.text == "copy" {
			return w.lowest == 0 || m.highest(w) == LastStep
		}
		return c.point != nil && (c.step < w.lowest || c.step > m.highest(w))
	})
}

// begin starts every request that idle client i can make.
func (m *model) begin(w world, i int, visit func(world, any)) {
	texts, c := []string{"GET k", "copy"}, client{before: w.dead}
	if w.lowest == backStep-1 { // above it, the old cache is flushed before anybody reads it
		texts = append(texts, "back")
	}
	if i < 2 {
		if w.writes++; w.writes > m.writes || i == 1 && w.clients[0].point == nil {
			return
		}
		texts, c = []string{"SET k " + strconv.Itoa(1<<w.writes), "DEL k"}, client{writes: 1 << w.writes, before: w.acked}
	}
	for step := w.lowest; step <= m.highest(&w); step++ {
		for _, text := range texts {
			q, n := request{text: text, step: step}, w
			if n.clients[i] = c; text == "copy" {
				q.step, n.clients[i].before = 3, 0
			}
			if i == 2 && q.step == 3 {
				q.window = w.windowID()
			}
			if m.starts[q] == nil {
				m.starts[q] = reach(q, nil)
			}
			n.clients[i].point, n.dirty = m.starts[q], w.dirty || i < 2 && steps[step].direct
			visit(n, &m.starts[q].request)
		}
	}
}

// surroundings does what the operator and the caches may do at any moment.
func (m *model) surroundings(w world, visit func(world, any)) {
	try := func(what any, when bool, change func(n *world)) {
		if n := w; when {
			change(&n)
			visit(n, what)
		}
	}
	move := func(n *world, to uint8, idle proxy.Side) {
		if n.dirty && !m.noFlush {
			n.value[idle], n.open = 0, n.open && idle == proxy.Old
		}
		n.lowest, n.dirty = to, false
	}
	try("forward", true, func(n *world) { move(n, w.lowest+1, proxy.New) })
	try("back", true, func(n *world) { move(n, w.lowest-1, proxy.Old) })
	try("new evicts", true, func(n *world) { n.value[proxy.New] = 0 })
	try("old evicts", true, func(n *world) { n.value[proxy.Old] = 0 })
	try("the window ends", w.open, func(n *world) { n.open, n.touched = false, false })
	try("the ID is told", w.open && (m.noWait || !w.clients[0].early && !w.clients[1].early), func(n *world) { n.told = true })
	try("a window opens", w.windows < m.windows, func(n *world) {
		n.windows, n.open, n.told, n.touched = w.windows+1, true, false, false
		n.clients[0].early, n.clients[1].early = w.clients[0].point != nil, w.clients[1].point != nil
	})
}

func (q *request) String() string { return fmt.Sprintf("%s at step %d", q.text, q.step) }

func (p *point) String() string {
	return fmt.Sprintf("  (%v) sends %s to %s", &p.request, p.call[len(p.call)/2].Args, sideNames[p.side])
}

// explore returns the number of states, and a shortest story in which a dead value is read.
func (m *model) explore() (states int, story string) {
	type node struct {
		world
		from int
		how  any
	}
	m.starts = map[request]*point{}
	queue, seen := []node{{world: world{value: [2]uint8{proxy.Old: 1}, acked: 1}}}, map[world]bool{}
	for at := 0; at < len(queue); at++ {
		w := queue[at].world
		visit := func(n world, how any) {
			if n != w && m.allowed(&n) && !seen[n] {
				queue, seen[n] = append(queue, node{n, at, how}), true
			}
		}
		m.surroundings(w, visit)
		for i, c := range w.clients {
			if n := w; c.point == nil {
				m.begin(w, i, visit)
			} else if !m.advance(&n, &n.clients[i]) {
				visit(n, c.point)
			} else {
				for story = c.String(); at > 0; at = queue[at].from {
					story = fmt.Sprintln(queue[at].how) + story
				}
				return len(seen), story
			}
		}
	}
	return len(seen), ""
}

func TestEveryInterleavingOfOneKey(t *testing.T) {
	m := model{writes: 2, windows: 2}
	if os.Getenv("RINGCACHE_LONG") == "1" {
		m.writes = 3
	} else if testing.Short() {
		m.writes = 1
	}
	states, story := m.explore()
	if t.Logf("%d states", states); story != "" {
		t.Errorf("an old value is read:\n%s", story)
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	for name, m := range map[string]model{
		"the fence": {noFence: true}, "the wait for the ID": {noWait: true}, "neighbouring steps": {skipStep: true}, "the flush at an end": {noFlush: true},
	} {
		m.writes, m.windows = 1, 1
		_, story := m.explore()
		if t.Logf("without %s:\n%s", name, story); !strings.Contains(story, "GET") {
			t.Errorf("the model finds no old value without %s", name)
		}
	}
}

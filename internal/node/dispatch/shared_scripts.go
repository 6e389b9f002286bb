package dispatch

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/node/scriptshare"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// prepareScripts gets what a command needs of scripts before its slot is locked. It may wait. After false it has answered.
func (d *Dispatcher) prepareScripts(r *request) bool {
	if (r.cmd.ID == command.Eval || r.cmd.ID == command.EvalRO) && d.env.Scripts != nil {
		d.compileScript(r.args[1])
	}

	return d.fetchScripts(r.session, r.slot, d.cluster.Scripts.Lacking(nil, r.cmd, r.args), r.w)
}

// fetchScriptsOf does the same for a transaction. It compiles nothing, since that may yet be aborted.
func (d *Dispatcher) fetchScriptsOf(s Session, t Transaction, w *resp.Writer) bool {
	if t.Failed() {
		return true
	}

	var lacking []string
	var slot uint16
	for i := range t.Len() {
		cmd, args := t.Command(i)
		lacking = d.cluster.Scripts.Lacking(lacking, cmd, args)
		if own, keys := exec.SlotOf(cmd, args); keys == exec.OneSlot {
			slot = own
		}
	}

	return d.fetchScripts(s, slot, lacking, w)
}

// All clients of a proxy share its connection, and would wait while the members are asked. So its command is refused meanwhile.
// The proxy repeats it before any other of its slot, which is how the node knows the command that may have the answer: to a later
// one it would be too old, since a client may have sent the script elsewhere in between.

const (
	// maxLookups bounds those of one connection. Further commands wait.
	maxLookups = 1024
	// answerLife is how long an answer waits for its command, which may have timed out.
	answerLife = 100 * time.Millisecond
)

// scriptLookups are those that the refused commands of a session have begun.
type scriptLookups struct {
	begun   map[lookupKey]*scriptshare.Lookup
	fetched bool // the present transaction has had its own
}

type lookupKey struct {
	slot    uint16
	digests string
}

// fetchScripts asks the members for scripts. It returns false if it has answered TRYAGAIN instead of waiting for them.
func (d *Dispatcher) fetchScripts(s Session, slot uint16, lacking []string, w *resp.Writer) bool {
	session, isSession := s.(*server.Session)
	if len(lacking) == 0 || !isSession || !session.TakesScriptsLater() {
		d.cluster.Scripts.Fetch(lacking)
		return true
	}

	st := &openState(s).scripts
	if st.fetched {
		return true
	}

	maps.DeleteFunc(st.begun, func(_ lookupKey, l *scriptshare.Lookup) bool { return l.Age() > answerLife })
	key := lookupKey{slot, strings.Join(lacking, "")}
	lookup := st.begun[key]
	if lookup == nil && len(st.begun) == maxLookups {
		d.cluster.Scripts.Fetch(lacking)
		return true
	}
	if lookup == nil {
		lookup = d.cluster.Scripts.Begin(lacking)
	}

	if lookup.IsOver() {
		delete(st.begun, key)
		return true
	}

	if st.begun == nil {
		st.begun = map[lookupKey]*scriptshare.Lookup{}
	}
	st.begun[key] = lookup
	w.Error("TRYAGAIN slot " + strconv.Itoa(int(slot)) + " " + replycode.AwaitsScript + " from the other nodes; repeat the command")

	return false
}

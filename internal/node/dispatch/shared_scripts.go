package dispatch

import (
	"slices"
	"strconv"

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
		if own, keys := d.slotOf(cmd, args); keys == exec.OneSlot {
			slot = own
		}
	}

	return d.fetchScripts(s, slot, lacking, w)
}

// The server finds it by type assertion, and would silently do without it.
var _ server.ScriptFinder = (*Dispatcher)(nil)

// LacksScript implements server.ScriptFinder.
func (d *Dispatcher) LacksScript(cmd *command.Command, args [][]byte) bool {
	return len(d.cluster.Scripts.Lacking(nil, cmd, args)) > 0
}

// scriptLookups is what a session has asked the members.
type scriptLookups struct {
	// The many callers of a new script share the last lookup if they came in its pass. To a command that arrived after
	// it began, "not found" would be too old: its client may have sent the script to another node in between.
	pass    server.Pass
	digests []string

	waits   scriptshare.Waits
	fetched bool // the present transaction has had its own
}

// fetchScripts asks the members for scripts. All clients of a proxy share its connection, and wait meanwhile. So if the members are
// slow, it answers TRYAGAIN and returns false, and the proxy repeats the command on another connection.
func (d *Dispatcher) fetchScripts(s Session, slot uint16, lacking []string, w *resp.Writer) bool {
	session, isSession := s.(*server.Session)
	if len(lacking) == 0 || !isSession {
		d.cluster.Scripts.Fetch(lacking)
		return true
	}

	last := &openState(s).scripts
	if last.fetched || (last.pass == session.Pass() && slices.Equal(last.digests, lacking)) {
		return true
	}

	if !session.TakesScriptsAside() {
		d.cluster.Scripts.Fetch(lacking)
	} else if !d.cluster.Scripts.FetchQuickly(lacking, &last.waits) {
		w.Error("TRYAGAIN slot " + strconv.Itoa(int(slot)) + " " + replycode.AwaitsScript + " from the other nodes; repeat the command")
		return false
	}

	last.pass = session.Pass()
	last.digests = lacking

	return true
}

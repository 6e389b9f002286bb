package server

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// Each script has a time limit, but a pipeline or transaction can hold thousands.
const (
	// lastScripts is how long a pass goes on starting scripts in a session that was
	// told to end.
	lastScripts = time.Second
	// execScripts is how long a transaction, which holds a shard, goes on starting them. It is
	// processor time, so that a pause of the process does not cut a transaction in half.
	execScripts = 5 * time.Second

	// loopScripts is how long a pass on an event loop goes on trying scripts. The rest waits for the next.
	loopScripts = time.Millisecond

	errLastScripts = "ERR the script was not run: the connection is being closed"
	errExecScripts = "ERR the script was not run: the scripts of this transaction have run for more than 5 s; split it"
)

// mayTryScript reports whether the Handler may be offered a script on the event loop. Monitors
// would see the commands of one that it gives up and runs again.
func (s *Session) mayTryScript() bool {
	return s.relayed || s.srv.monitors.n.Load() == 0 && s.timer.since-s.now.Sub(s.srv.started) < loopScripts
}

// scriptsHadTheirTurn reports whether a pass on a loop should end after the script that it has just
// run. The next one would go to a worker, where on a single node it locks all shards.
func (s *Session) scriptsHadTheirTurn() bool {
	return !s.mayWait && s.lastSeen != nil && s.lastSeen.ID.Is(command.Script) && !s.mayTryScript()
}

// startScript shows a script to monitors, or refuses it if it would delay the session's end.
func (s *Session) startScript(cmd *command.Command, args [][]byte) bool {
	if s.stop.Load() != stopNot && s.srv.now().Sub(s.now) > lastScripts {
		s.w.Error(errLastScripts)
		return false
	}
	s.showScript(cmd, args)
	return true
}

// outOfTime reports whether command i is a script for which no time is left.
func (t *transaction) outOfTime(i int) bool {
	if !t.cmds[i].cmd.ID.Is(command.Script) {
		return false
	}
	t.work.Start()
	return t.work.Elapsed() > execScripts
}

// Guard returns the hook for each command that a script calls, or nil if none is needed. The hook
// returns the error for a command that the user may not execute, and shows the others to monitors.
// With a nil cmd the script is only asking, so nothing is logged or shown.
func (s *Session) Guard() func(cmd *command.Command, args [][]byte) string {
	monitored := s.srv.monitors.n.Load() != 0
	if !monitored && !s.Restricted() && len(s.srv.o.Disabled) == 0 {
		return nil
	}
	db := s.DB() // of the script, which may select another
	return func(cmd *command.Command, args [][]byte) string {
		if cmd == nil {
			return s.check(db, resolve(args), args, "").script
		}
		if s.isDisabled(cmd) {
			return "ERR Unknown Redis command called from script"
		}
		refusal := s.check(db, cmd, args, "lua").script
		if refusal == "" {
			db = s.srv.databaseAfter(db, cmd, args)
		}
		if refusal == "" && monitored && !cmd.Flags.Has(command.Admin) {
			s.showFrom(db, "lua", cmd, args)
		}
		return refusal
	}
}

// Package dispatch owns the way of a command from a client, a peer or the embedding program to the engine. It never
// changes a View and never stops anything: Parts lists all that it can reach.
//
// # The way of a request
//
//	  a client: the server has       this process: Enter has       a peer: its sender
//	  checked user and standstill    checked for a standstill      has checked the user
//	        |                             |                             |
//	      Exec, ExecIn               Pass.Do, ResumeRead            forwarded
//	        |                             |                             |
//	      route <-------------------------+                             |
//	        |                                                           |
//	        +--> elsewhere, if the slot is not served here:             |
//	        |    MOVED, ASK, forward, wait, or a replica                |
//	        v                                     |                     |
//	  the lock of a replica (answerFromCopy), <---+                     |
//	  of one slot (lockAndRun), <---------------------------------------+
//	  of several (runSpanning, trySpanning), or of all (runWide)
//	        |
//	        v
//	+- runLocked --------------------------------------------------------------------+
//	|  importKeys    keys that are still at the previous owner: fetch them, unlocked |
//	|  refuseWrite   a write while the cluster stops: CLUSTERDOWN                    |
//	|  overtakes     a write from before a standstill: ask who served meanwhile      |
//	|  refusesMiss   a miss that proves nothing, as while all start: RCSTARTING      |
//	|  runProtected  the stampede rules, before and after the handler                |
//	+--------------------------------------------------------------------------------+
//	        |
//	        v
//	       run --> exec.Run --> the engine
//
// A script that has lacked keys is undone, and comes to runLocked again (script_import.go).
//
// # Exceptions
//
//   - A transaction is refused or delayed as a whole, and not command by command. lockForExec and commit apply the
//     same guards to it.
//   - The short paths spare the commonest requests a handler: get and read, which take no lock, and Pass.Set and
//     Pass.Delete. If any guard might object, they decline, and the request takes the long way. Only getRuled applies
//     the stampede rules itself, so that a hit under a rule stays without a lock.
//   - A command without keys holds no slot: runKeyless, runFlush, and the listings in keys.go and scan.go.
//
// The table in guards_test.go tries every way against every guard, and fails for a new one that it lacks.
//
// Any goroutine may call a Dispatcher. The calls for one session come in order. A request holds no lock while it waits
// or is forwarded.
package dispatch

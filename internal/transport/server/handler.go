package server

import (
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// Handler executes every command that is not about the connection itself. The calls for one
// session come in order, from the goroutine that drives it. Arguments are borrowed until the call
// returns. A panic closes the session.
//
// An event loop serves many sessions, so only AwaitFresh, AwaitKeys and calls with mayWait set may block.
// Without mayWait, a call that would block returns false and has no effect; the server repeats it
// with mayWait on a worker goroutine, before the session's next command.
type Handler interface {
	// Exec executes a command and appends exactly one reply to w. Arity and permissions have
	// been checked. For a container such as CONFIG, cmd is the subcommand.
	Exec(c Client, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool)
	// AwaitFresh returns, in bounded time, when commands may run again. See Server.HoldAfter.
	AwaitFresh()
	// Closed is the last call for a session.
	Closed(c Client)

	// Admit reports whether a command may be queued after MULTI. If not, it appends the error.
	Admit(c Client, cmd *command.Command, args [][]byte, w *resp.Writer) bool
	// Transact is Exec for EXEC, and ends the session's watches. It calls w.Reserve before it
	// executes anything, and gives up if that fails.
	Transact(c Client, t Transaction, w *resp.Writer, mayWait bool) (done bool)
	// Forget ends the session's watches and drops what Admit has noted.
	Forget(c Client)

	// KeepsShards returns the error for an SSUBSCRIBE whose channels live elsewhere, or "".
	KeepsShards(args [][]byte) (refusal string)
	// Track starts or changes CLIENT TRACKING: of all keys with one of the prefixes or, without
	// any, of the keys that the client reads. Untrack ends it, before Closed at the latest.
	Track(c Client, prefixes []string)
	Untrack(c Client)

	// Took reports that a command was executed a number of times.
	Took(c Client, id command.ID, calls int, each time.Duration)
	// Failed reports an error reply. cmd is nil for an unknown command, and executed is false if
	// the server refused it. The result is true for a redirect, which does not count as a call.
	Failed(cmd *command.Command, executed bool, reply []byte) (refused bool)
	// Slow and Large report a command that reached a threshold of SetNotable. took includes
	// the others that were timed together with it; size is that of the request or the reply.
	Slow(c Client, cmd *command.Command, args [][]byte, took time.Duration, others int)
	Large(c Client, cmd *command.Command, args [][]byte, size int64, reply bool)
	// ValueRefused reports a write whose value was too large to be read.
	ValueRefused(c Client, key string, size int64)
	// Account returns the account that pays for a command, negative if there is none, and Spent
	// charges it with bytes and time. They are called only if SetNotable asks for it.
	Account(cmd *command.Command, args [][]byte) int32
	Spent(account int32, in, out int, d time.Duration)
}

// Client is a session as its Handler sees it. The methods are documented on Session.
type Client interface {
	ID() uint64
	Lane() int
	Age() time.Duration
	Commands() uint16
	ArrivedAlone() bool
	RemoteAddr() net.Addr
	Name() string
	Library() string
	Proto() int
	ReadOnly() bool
	ReplicaAge() int64
	TriesAgain() bool
	ReadsFresh() bool
	DB() dbkey.DB

	Attachment() any
	SetAttachment(any)
	IsPeer() bool
	SetPeer(bool)
	SetTwin()
	Welcome()
	Push(msg []byte) bool
	CloseAfterReply()
	InDoubt() bool
	LateRefusal() string

	Plain() bool
	NoTouch() bool
	Tracks() bool
	InvalidateKeys(keys []string, own bool)
	InvalidateAll()

	UserName() string
	Rules() *acl.Rules
	MayRead(key string) bool
	keypattern.Reader
	Restricted() bool
	Guard() func(cmd *command.Command, args [][]byte) string
}

// Transaction is the commands between MULTI and EXEC.
type Transaction interface {
	Len() int
	// Command returns command i. Its arguments are valid until the next call.
	Command(i int) (*command.Command, [][]byte)
	// DB returns the database in which command i runs, after the SELECTs before it.
	DB(i int) dbkey.DB
	// Failed reports that a command could not be queued, so that none may be executed.
	Failed() bool
	// Start must precede the execution of command i. It returns the error to reply with instead
	// if the command is no longer allowed.
	Start(i int) (refusal string)
	// Connection executes command i, which is about the connection, and appends its reply.
	Connection(i int)
}

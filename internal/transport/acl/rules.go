package acl

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Reason says why a command is refused. A greater one came closer to being
// allowed.
type Reason uint8

// The reasons, in the order in which they are looked at.
const (
	Allowed Reason = iota
	DeniedDatabase
	DeniedCommand
	DeniedKey
	DeniedAuth // only for the log: a login that failed
	DeniedChannel
)

// Denial is why a command is refused, and for keys and channels which one. The
// zero value says that it is allowed.
type Denial struct {
	Reason Reason
	Arg    int // position of the key or channel; number of the database
}

// access is what is done to a key.
type access uint8

const (
	reads access = 1 << iota
	writes
)

// keyPattern allows access to the keys that match.
type keyPattern struct {
	glob.Pattern
	may access
}

// bits has one bit for each command and subcommand.
type bits [(int(command.NumCommands) + 63) / 64]uint64

func (b *bits) has(id command.ID) bool { return b[id/64]>>(id%64)&1 != 0 }

func (b *bits) set(id command.ID, on bool) {
	if on {
		b[id/64] |= 1 << (id % 64)
	} else {
		b[id/64] &^= 1 << (id % 64)
	}
}

// selector is one set of rules: a command is allowed if one selector of the user
// allows all of it.
type selector struct {
	commands    bits
	named       bits     // ring-cache's own commands that a rule has allowed by name; see doesWhatIsDenied
	allCommands bool     // also those that do not exist yet
	words       []string // the rules about commands in force, oldest first, with their sign
	classes     []string // those of them that name categories or foreign commands, never pruned; see runsForeign
	// first holds the first arguments that are allowed where the command is not.
	first map[command.ID][]string

	databases  string     // Valkey's rule about them; "" allows all
	allowedDBs []dbkey.DB // by that rule

	allKeys, allChannels bool
	keys                 []keyPattern
	channels             []glob.Pattern
}

// Rules are what one user may do. They are never changed once a User has them.
type Rules struct {
	on, noPass bool
	sanitize   string // "", "sanitize-payload" or "skip-sanitize-payload": kept, without effect
	passwords  []string
	root       selector
	more       []selector
	size       int // bytes of patterns and words

	// Unrestricted: every command, key and channel is allowed. It is what a
	// session asks first.
	Unrestricted bool
}

// On tells whether the user may log in.
func (r *Rules) On() bool { return r.on }

// NoPass tells whether any password is right.
func (r *Rules) NoPass() bool { return r.noPass }

// Login tells whether the user may log in with a password, in a time that does
// not depend on how much of it is right.
func (r *Rules) Login(password []byte) bool {
	sum := sha256.Sum256(password)
	var text [2 * sha256.Size]byte
	hex.Encode(text[:], sum[:])
	ok := 0
	for _, p := range r.passwords {
		ok |= subtle.ConstantTimeCompare(text[:], []byte(p))
	}
	return (r.noPass || ok == 1) && r.on
}

// Check tells whether the user may execute a command. cmd is the subcommand of a
// container. args passed the check of the arity. The user is in database 0.
func (r *Rules) Check(cmd *command.Command, args [][]byte) Denial { return r.CheckIn(0, cmd, args) }

// CheckIn is Check for a user who has selected a database.
func (r *Rules) CheckIn(db dbkey.DB, cmd *command.Command, args [][]byte) Denial {
	if r.Unrestricted {
		return Denial{}
	}
	best := r.root.check(db, cmd, args)
	for i := range r.more {
		if best.Reason == Allowed {
			break
		}
		d := r.more[i].check(db, cmd, args)
		if d.Reason == Allowed || d.Reason > best.Reason || d.Reason == best.Reason && d.Arg > best.Arg {
			best = d
		}
	}
	return best
}

// Reads reports whether the user's key patterns allow reading a key, by whichever command. The key is
// given by its name of package dbkey.
func (r *Rules) Reads(name []byte) bool {
	db, key := dbkey.Split(name)
	allows := func(s selector) bool { return s.database(db) && (s.allKeys || s.key(key, reads)) }
	return allows(r.root) || slices.ContainsFunc(r.more, allows)
}

// Channel tells whether the user may publish to a channel, or subscribe to it.
// A pattern is allowed only where the same pattern was given, or all channels.
func (r *Rules) Channel(channel []byte, pattern bool) bool {
	if r.Unrestricted || r.root.channel(channel, pattern) {
		return true
	}
	for i := range r.more {
		if r.more[i].channel(channel, pattern) {
			return true
		}
	}
	return false
}

func (s *selector) check(db dbkey.DB, cmd *command.Command, args [][]byte) Denial {
	if s.databases != "" {
		if d := s.checkDatabases(db, cmd, args); d.Reason != Allowed {
			return d
		}
	}
	if !s.runs(cmd, args) {
		return Denial{Reason: DeniedCommand}
	}
	if !s.allKeys && cmd.ID == command.None && cmd.Flags.Has(command.MovableKeys) {
		return Denial{Reason: DeniedCommand} // not all its keys can be found
	}
	if !s.allKeys && cmd.TakesKeys() {
		var room [32]int
		for _, pos := range cmd.AppendKeys(room[:0], args) {
			if !s.key(args[pos], needs(cmd, args, pos)) {
				return Denial{DeniedKey, pos}
			}
		}
	}
	if !s.allKeys && cmd.ID == command.DelPrefix && !s.prefix(args[1]) {
		return Denial{DeniedKey, 1}
	}
	if at := channelArgs[cmd.ID]; at.from > 0 && !s.allChannels {
		for pos := at.from; pos < len(args) && (at.all || pos == at.from); pos++ {
			if !s.channel(args[pos], at.pattern) {
				return Denial{DeniedChannel, pos}
			}
		}
	}
	return Denial{}
}

// runs tells whether the command itself is allowed. Those that come before a
// login always are.
func (s *selector) runs(cmd *command.Command, args [][]byte) bool {
	if cmd.ID == command.None {
		return s.runsForeign(cmd)
	}
	if (s.commands.has(cmd.ID) && !s.doesWhatIsDenied(cmd.ID, args)) || cmd.Flags.Has(command.NoAuth) {
		return true
	}
	if AsksForSlots(cmd, args) && (s.commands.has(command.Keys) || s.commands.has(command.DBSize)) {
		return true
	}
	if len(args) > 1 {
		for _, first := range s.first[cmd.ID] {
			if len(first) == len(args[1]) && strings.EqualFold(first, string(args[1])) {
				return true
			}
		}
	}
	return false
}

// AsksForSlots tells whether a command is SCAN 0 SLOTSONLY. Its reply names no key. A proxy needs it to know that the
// nodes' replies to KEYS or DBSIZE cover every slot, so the right to either of them allows it.
func AsksForSlots(cmd *command.Command, args [][]byte) bool {
	return (cmd.ID == command.Scan) && (len(args) == 3) && bytes.EqualFold(args[2], []byte("SLOTSONLY"))
}

// doesWhatIsDenied tells whether one of ring-cache's own commands would get around the denial of one of Redis's. With
// "+@all -flushall", DELPREFIX would; with "+delprefix" added, the author of the rules has said that it may.
func (s *selector) doesWhatIsDenied(id command.ID, args [][]byte) bool {
	if s.named.has(id) {
		return false
	}

	for _, e := range id.Equivalents() {
		if e.AppliesTo(args) && slices.ContainsFunc(e.Redis, func(redis command.ID) bool { return !s.commands.has(redis) }) {
			return true
		}
	}

	return false
}

func (s *selector) key(key []byte, need access) bool {
	for i := range s.keys {
		if p := &s.keys[i]; p.may&need == need && p.Match(key) {
			return true
		}
	}
	return false
}

// prefix tells whether one pattern allows writing every key that begins with a text.
func (s *selector) prefix(text []byte) bool {
	return slices.ContainsFunc(s.keys, func(p keyPattern) bool {
		return p.may&writes != 0 && glob.EndsInStar(p.Text()) && p.Match(text)
	})
}

func (s *selector) channel(channel []byte, pattern bool) bool {
	if s.allChannels {
		return true
	}
	for i := range s.channels {
		p := &s.channels[i]
		if pattern && string(p.Text()) == string(channel) || !pattern && p.Match(channel) {
			return true
		}
	}
	return false
}

// needs is what a command does to the key at a position.
func needs(cmd *command.Command, args [][]byte, pos int) (a access) {
	for _, flag := range cmd.KeyFlags(args, pos) {
		switch flag {
		case "access":
			a |= reads
		case "update", "insert", "delete":
			a |= writes
		}
	}
	return a
}

// channels are the arguments that name channels: the one at from, or all from
// there on.
type channels struct {
	from         int
	all, pattern bool
}

var channelArgs = [command.NumCommands]channels{
	command.Publish:    {from: 1},
	command.SPublish:   {from: 1},
	command.Subscribe:  {from: 1, all: true},
	command.SSubscribe: {from: 1, all: true},
	command.PSubscribe: {from: 1, all: true, pattern: true},
}

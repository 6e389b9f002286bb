package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// Hash is the form in which a password is kept: its SHA-256 in hex digits.
func Hash(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

// Credentials lists the Hash of each password that opens the whole node: those of the users who
// may run ACL SETUSER or, if nobody may, of all users. "default" comes first, then the others by
// name, and a user's latest password before the earlier ones. The list is empty if an
// administrator needs no password, or nobody has one.
func (u *Users) Credentials() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(u.byName)), func(name string) bool { return name == DefaultName })
	var admins, others []string
	for _, name := range slices.Insert(names, 0, DefaultName) {
		r := u.byName[name].Rules()
		passwords := slices.Clone(r.passwords)
		slices.Reverse(passwords)
		switch {
		case !r.on:
		case r.Check(command.ByID(command.ACLSetUser), nil).Reason != Allowed:
			others = append(others, passwords...)
		case r.noPass:
			return nil
		default:
			admins = append(admins, passwords...)
		}
	}
	if len(admins) > 0 {
		return admins
	}
	return others
}

// Open reports whether a client gets in without a login.
func (u *Users) Open() bool {
	r := u.Default().Rules()

	return r.on && r.noPass
}

// Guard is how far a node keeps out a client that has no password. A greater one is stricter.
type Guard int

// The guards. A restart in place passes their numbers to the next binary.
const (
	Unguarded  Guard = iota // the client may do everything
	Restricted              // it gets in, but the rules of "default" limit it
	NeedsLogin
)

// Guard returns the one that follows from the user "default".
func (u *Users) Guard() Guard {
	switch {
	case !u.Open():
		return NeedsLogin
	case !u.Default().Rules().Unrestricted:
		return Restricted
	}

	return Unguarded
}

// Watch has changed notified after each change of a user.
func (u *Users) Watch(changed await.Signal) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.changed = changed
}

// notify runs under u.mu.
func (u *Users) notify() {
	if u.changed != nil {
		u.changed.Notify()
	}
}

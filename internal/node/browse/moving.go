package browse

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// fetchingTime ends a page that has to ask previous owners, well within scanWait.
	fetchingTime = time.Second
	// fetchWait is how long one call to a previous owner may take. A PEEK must answer within peer.AskWait.
	fetchWait = 500 * time.Millisecond
	// fetchedAtOnce is how many keys a previous owner is asked for in one call.
	fetchedAtOnce = 64
)

var errMoving = errors.New("its slot is moving, and the previous owner has not answered yet; try again")

// nextImported returns the first slot after this one that may have keys at a previous owner, or ring.Slots.
func (s *Service) nextImported(after uint16) int {
	for slot := after + 1; s.o.Imports.Open() && (slot < ring.Slots); slot++ {
		if s.o.Imports.Importing(slot) {
			return int(slot)
		}
	}

	return ring.Slots
}

// fetchWanted brings the keys of a slot here that a query would list, because their names tell neither type nor size.
func (s *Service) fetchWanted(q *query, slot uint16) error {
	if !s.o.Imports.Importing(slot) {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), fetchWait)
	defer cancel()

	coming, err := s.o.Imports.Coming(ctx, slot)
	if (err != nil) && s.o.Imports.Importing(slot) {
		return errMoving
	}

	var names [][]byte
	for _, text := range coming {
		name := []byte(text)
		if q.wants(dbkey.Split(name)) && q.rules.Reads(name) {
			names = append(names, name)
		}
	}

	for part := range slices.Chunk(names, fetchedAtOnce) {
		if (ctx.Err() != nil) || (s.fetch(slot, part) != nil) {
			return errMoving
		}
	}

	return nil
}

// fetch returns nil once none of these keys of a slot can be at a previous owner any more.
func (s *Service) fetch(slot uint16, names [][]byte) error {
	if window := s.o.Imports.Window(slot); window != nil {
		s.o.Imports.Pull(window, s.awaited(slot, names), fetchWait)
	}

	if len(s.awaited(slot, names)) > 0 {
		return errMoving
	}

	return nil
}

// awaited returns the names whose keys may still come from a previous owner.
func (s *Service) awaited(slot uint16, names [][]byte) [][]byte {
	tx := s.o.Engine.LockAny(slot)
	defer tx.Unlock()

	return slices.DeleteFunc(slices.Clone(names), func(name []byte) bool { return !tx.Untouched(tx.SelectName(name)) })
}

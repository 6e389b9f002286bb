package engine

import "github.com/ringcache/ringcache/internal/lib/errs"

// One command can replace a large collection, as RENAME does, and the new one takes many parts to reach a replica.
// A crash meanwhile must leave the old one. So those parts form a successor: an assembly beside the key's copy,
// which takes its place with the last part.

// successorName differs from the name of any other assembly, since no slot has such a number.
func successorName(m *mutation) string { return assemblyName(Slots+m.slot, m.db, m.key) }

// takeSuccessor returns that of a key if a part follows it, and otherwise nil. The caller becomes its user.
func (s *shard) takeSuccessor(m *mutation, h partHead) *body {
	if len(s.arriving) == 0 {
		return nil
	}

	name := successorName(m)
	was := s.arriving[name]
	if (was == nil) || (was.body.source.ID != h.after.ID) || (was.body.source.Version != h.before) {
		return nil
	}

	return s.takeAssembly(name)
}

// extendSuccessor is SetReplicaPart for a part that is not the last, and leaves the key's copy as it is.
func (t *Txn) extendSuccessor(key, part []byte, redate Redate) error {
	m := t.mutation(byNode, EventInvalidate, key)
	m.kind = replicaWrite
	s := t.s

	h, pages := parsePart(part)
	switch {
	case (pages.err != nil) || h.last:
		return errPart
	case !t.st.takesCopies():
		return errs.ErrNotServing
	}

	b := s.takeSuccessor(&m, h)
	if (b == nil) && (h.before != 0) {
		return ErrPartGap
	}
	if b == nil {
		if abandoned := s.takeAssembly(successorName(&m)); abandoned != nil {
			s.e.release(abandoned)
		}
		b = newBody()
		b.users = 1
	}

	if err := s.applyPart(&m, b, h, pages, redate); err != nil {
		s.e.release(b)
		return err
	}
	s.keepAssembly(successorName(&m), b)

	return nil
}

package changes

import (
	"fmt"
	"strings"
	"testing"
)

// A second model, of one stream. It shows that a follower needs no more than the rule to be whole at any
// moment at which its owner may crash, although the owner can only read present values.
//
// The owner may send values ahead, which the follower keeps aside. It then makes a cut: under the slot's lock it
// takes the news for the follower, and reads each changed value that was not sent ahead since its last change.
// The follower applies all of that in one step. After an overflow, a cut has only the values of keys with a class.

const streamKeys = 3

// values has, for each key, the number of the transaction that wrote it; 0 if it is absent.
type values [streamKeys]int

// sentAhead is a value, with the History at which it was read.
type sentAhead struct {
	value int
	at    *History
}

type stream struct {
	owner, follower     *History
	atOwner, atFollower values
	ahead               [streamKeys]sentAhead

	transactions int
	atLastCut    values
	overflowed   bool
}

var streamOwner = Writer{Process: 1, Since: 1}

func isOutdated(j *Judge, key int) bool { return j.Verdict(uint64(key), scopesOf(key)).Outdated }

func (s *stream) transact(keys ...int) {
	s.transactions++

	var records []Record
	for _, key := range keys {
		s.atOwner[key] = s.transactions
		records = append(records, Record{Key: uint64(key), Kind: Set, Class: key == classKey})
	}

	// Far apart, so that each write is clearly later than the one before.
	s.owner = s.owner.Clone()
	s.owner.Note(streamOwner, Stamp(s.transactions)*2*ClearlyLater, records...)
}

func (s *stream) sendAhead(key int) { s.ahead[key] = sentAhead{s.atOwner[key], s.owner} }

// overflowLog is a bulk job that pushes the records of other keys out of the owner's log.
func (s *stream) overflowLog() {
	s.owner = s.owner.Clone()
	s.owner.TrimUnclassed(s.owner.Position(), unclassed)
	s.overflowed = true
}

func (s *stream) cut(allValues bool) {
	news := s.owner.Since(s.follower.Position())
	judge := s.follower.JudgedBy(news)

	s.follower = s.follower.Clone()
	s.follower.Learn(news)

	for key, ahead := range s.ahead {
		switch {
		case !isOutdated(judge, key):
		case (ahead.at != nil) && !isOutdated(ahead.at.JudgedBy(s.follower), key):
			s.atFollower[key] = ahead.value
		case allValues || (key == classKey):
			s.atFollower[key] = s.atOwner[key]
		default:
			s.atFollower[key] = 0
		}
	}

	s.ahead = [streamKeys]sentAhead{}
	s.atLastCut = s.atOwner
	s.overflowed = s.overflowed || !allValues
}

func (s *stream) fault() string {
	for key, got := range s.atFollower {
		mayLack := s.overflowed && (key != classKey)
		if (got != s.atLastCut[key]) && !(mayLack && (got == 0)) {
			return fmt.Sprintf("the follower has %v, and the owner had %v at the last cut", s.atFollower, s.atLastCut)
		}
	}

	return ""
}

func TestAFollowerHasEachTransactionWhollyOrNotAtAll(t *testing.T) {
	acts := map[string]func(*stream){
		"write 0 and 1":    func(s *stream) { s.transact(0, 1) },
		"write 0 and 2":    func(s *stream) { s.transact(0, 2) },
		"send 0 ahead":     func(s *stream) { s.sendAhead(0) },
		"send 1 ahead":     func(s *stream) { s.sendAhead(1) },
		"cut":              func(s *stream) { s.cut(true) },
		"cut, overflowing": func(s *stream) { s.cut(false) },
		"log overflows":    (*stream).overflowLog,
	}

	var try func(s stream, path []string)
	try = func(s stream, path []string) {
		if fault := s.fault(); fault != "" {
			t.Fatalf("%s, after: %s", fault, strings.Join(path, "; "))
		}
		if len(path) == 6 {
			return
		}

		for name, do := range acts {
			next := s
			do(&next)
			try(next, append(path, name))
		}
	}

	start := stream{owner: &History{}, follower: &History{}}
	start.transact(0, 1, 2)
	start.cut(true)
	try(start, nil)
}

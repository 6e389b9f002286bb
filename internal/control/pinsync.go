package control

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/event"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/topology"
)

const (
	// pinPeriod is how often a node compares its pins with those of one other
	// member, at random: what a lost message left different is mended by that.
	pinPeriod = 5 * time.Second
	// pinWait bounds one exchange of pins with a member.
	pinWait = time.Second
	// pinParallel is how many members pins are exchanged with at a time.
	pinParallel = 8
	// pinHints is the least time between two exchanges because of a RELEASE.
	pinHints = 250 * time.Millisecond
)

// pinLoop saves changed pins, pushes them to all members, and compares pins with single
// ones. A member that cannot be reached catches up in a later comparison. The loop ends
// with s.ctx, after it has saved.
func (s *Service) pinLoop() {
	t := time.NewTicker(pinPeriod)
	defer t.Stop()
	for {
		select {
		case <-s.pins.wake:
		case <-t.C:
			if others := s.others(); len(others) > 0 {
				s.pins.exchangeWith(others[rand.IntN(len(others))].ID)
			}
		case <-s.ctx.Done():
		}
		last := s.ctx.Err() != nil
		news, meet, records, unsaved := s.pins.take()
		if unsaved && s.pins.path != "" {
			if err := writeJSON(s.pins.path, records); err != nil {
				s.o.Logger.Warn("cannot save the pins; this node will lose them at a restart", "file", s.pins.path, "error", err)
			}
		}
		if last {
			return
		}
		due := slices.DeleteFunc(s.others(), func(m topology.Member) bool { return len(news) == 0 && !meet[m.ID] })
		forEach(due, pinParallel, func(_ int, m *topology.Member) {
			if err := s.exchangePins(s.ctx, m.Addr(), news); err != nil {
				s.o.Logger.Debug("pins were not exchanged", "peer", m.Addr(), "error", err)
			}
		})
	}
}

// others are the members of the View but this node. A node without links has none.
func (s *Service) others() []topology.Member {
	return slices.DeleteFunc(slices.Clone(s.node.View().Members()), func(m topology.Member) bool { return m.ID == s.o.ID })
}

// LearnPins asks up to three members for their pins before this node becomes active,
// so that its first View is the same as theirs.
func (s *Service) LearnPins(ctx context.Context) {
	others := s.others()
	for _, m := range others[:min(3, len(others))] {
		if s.exchangePins(ctx, m.Addr(), nil) == nil || ctx.Err() != nil {
			return
		}
	}
}

// PinsDiffer asks for an exchange with a member whose pins seem to differ. It may be
// called for each of that member's requests.
func (s *Service) PinsDiffer(id topology.NodeID) {
	b := &s.pins
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.hinted) >= pinHints {
		b.hinted, b.meet[id] = time.Now(), true
		b.wake.Notify()
	}
}

// exchangePins gives a member some records and takes those that it knows better. If
// it still lacks some, it gets all of them.
func (s *Service) exchangePins(ctx context.Context, addr string, records []topology.PinRecord) error {
	ctx, cancel := context.WithTimeout(ctx, pinWait)
	defer cancel()
	for range 2 {
		_, digest := s.pins.now()
		args := [][]byte{[]byte("RC.PINS"), strconv.AppendUint(nil, digest, 16)}
		if len(records) > 0 {
			args = append(args, topology.AppendPins(nil, records))
		}
		v, err := s.o.Links.Do(ctx, addr, resp.AppendCommand(nil, args...))
		if err != nil {
			return err
		}
		if err = v.Err(); err != nil || len(v.Elems) != 2 {
			return err // one that knows no pins answers otherwise
		}
		theirs, err := topology.DecodePins(v.Elems[1].Str)
		if err != nil {
			return err
		}
		records, digest = s.mergePins(theirs)
		if v.Elems[0].Text() == strconv.FormatUint(digest, 16) {
			return nil
		}
	}
	return nil
}

// mergePins takes a peer's records, has a View made if any was new, and returns the result.
func (s *Service) mergePins(records []topology.PinRecord) (all []topology.PinRecord, digest uint64) {
	if s.pins.merge(records) {
		s.record(nil, event.New(event.PinsLearned, len(s.pins.slots(""))))
		s.node.Rebuild(false)
	}
	return s.pins.now()
}

// pinsFromPeer answers RC.PINS <digest> [<records>] with the digest after the merge and,
// if that differs from the peer's, all records.
func (s *Service) pinsFromPeer(theirs string, args []string) (reply []string, err error) {
	var records []topology.PinRecord
	if len(args) > 0 {
		if records, err = topology.DecodePins([]byte(args[0])); err != nil {
			return nil, err
		}
	}
	records, digest := s.mergePins(records)
	ours := strconv.FormatUint(digest, 16)
	if ours == theirs {
		records = nil
	}
	return []string{ours, string(topology.AppendPins(nil, records))}, nil
}

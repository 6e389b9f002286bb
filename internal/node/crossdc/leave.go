package crossdc

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// leaveWithin bounds the handing over to members.
const leaveWithin = 10 * time.Second

// Leave hands this process's backlog to the owners of the slots, else to any member, else to the twins
// themselves, else to its file. Call it when no slot is served any more, before the node's context ends.
func (s *Service) Leave() {
	started := s.running.Load() || s.joined.Load() // Run may not have had its turn yet
	if started && s.Active() {
		s.leave.Notify()
		<-s.gone
	}
}

func (s *Service) handOverAll() {
	s.accepting.Lock()
	s.left.Store(true)
	s.accepting.Unlock()
	ageing, until := s.ageingNotes(), s.now()+leaveWithin
	changes := s.exportChanges()
	if changes != nil { // to all members, so that it outlasts the death of one
		handoverTopic.Gather(s.o.Members, string(encode(nil, &handover{changes: changes})))
	}
	s.forward(until)
	rest := s.toHandOver()
	for _, m := range s.o.View().Members() {
		if m.ID != s.o.ID {
			s.send(&m, &rest, until)
		}
	}
	var wg sync.WaitGroup
	for _, l := range s.all() {
		wg.Go(func() { // ends within farewellWithin
			s.sayFarewell(l)
			s.declareLag(l, s.o.Boot, l.pending.load())
		})
	}
	wg.Wait()
	p := s.pack(new(s.toHandOver()), math.MaxInt32)
	p.slots, p.changes = append(p.slots, ageing...), changes
	s.save(p)
	s.records.Sync()
}

// ageingNotes copies what is known of the slots that age. Their entries may stay in a warm file, and be
// served again before the member that got the notes is back.
func (s *Service) ageingNotes() (notes []slotNote) {
	now := s.now()
	for slot := range s.ageing.load().All() {
		s.locked(slot, func(_ *engine.Txn, st *slotState) {
			notes = append(notes, slotNote{slot: slot, toAge: st.toAge, agedFor: millis(st.agedBy) - now, marked: st.ordersByName()})
		})
	}
	return notes
}

func (s *Service) save(p *handover) {
	if s.o.BacklogFile == "" || len(p.links)+len(p.slots) == 0 && p.changes == nil {
		return
	}
	if err := textfile.Replace(s.o.BacklogFile, encode(nil, p)); err != nil {
		s.o.Logger.Warn("cannot save the backlog of the links; the other clusters will age the slots instead", "error", err)
	}
}

// restore takes over what the previous process has saved, and with it that process's lag.
func (s *Service) restore() error {
	if s.o.BacklogFile == "" {
		return nil
	}
	saved, err := os.ReadFile(s.o.BacklogFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var p handover
	if err = cmp.Or(err, decode(saved, &p), os.Remove(s.o.BacklogFile)); err != nil {
		return fmt.Errorf("%s: %w", s.o.BacklogFile, err)
	}
	if s.Active() {
		s.unpack(&p)
	}
	for _, l := range s.all() {
		s.declareLag(l, s.o.Boot, l.pending.load())
		s.declareLag(l, p.boot, slotSet{})
	}
	return nil
}

package quotas

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A process that starts while a member is away has never seen that member, but gets its part of the slots. It learns
// of the seat from another member, or from its own file if the whole cluster has stopped. If either is out of date, a
// quota is too large until the seat is released.

const (
	seatsFile   = "seats.json"
	seatsFormat = 1

	// mostAsked bounds the questions of a process whose members are silent, or run a release without seats.
	mostAsked = 16
)

var seatsTopic = peer.Topic[peer.None, []seat]{Name: "SEATS"}

// seatsRecord is the content of the file.
type seatsRecord struct {
	Format  int    `json:"format"`
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Seats   []seat `json:"seats"`
}

func (s *Service) seats() []seat { return seatsOf(s.o.Absent.Read()) }

// askForSeats asks one member each time, until one has answered.
func (s *Service) askForSeats() {
	if s.asked >= mostAsked || !s.o.Engine.HasKeyClasses() {
		return
	}

	others := s.activeMembers()
	if len(others) == 0 {
		return
	}

	told, err := seatsTopic.Ask(s.o.Members, &others[s.asked%len(others)], peer.None{})
	s.asked++
	if err != nil {
		return
	}
	s.asked = mostAsked

	s.mu.Lock()
	defer s.mu.Unlock()

	if theirs := unseen(told, s.o.Now()); len(theirs) > len(s.seats()) {
		s.o.Absent.Recall(theirs, s.o.Now())
		s.growKeys()
	}
}

// activeMembers returns the other members that have joined, the longest running first.
func (s *Service) activeMembers() (others []topology.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for i := 0; s.view != nil && i < s.view.Len(); i++ {
		if m := s.view.Member(i); m.ID != s.o.ID && m.State == topology.Active {
			others = append(others, *m)
		}
	}

	slices.SortFunc(others, func(a, b topology.Member) int { return cmp.Compare(a.Boot, b.Boot) })
	return others
}

func (s *Service) path() string { return filepath.Join(s.o.DataDir, seatsFile) }

// readSeats returns nothing if the file belongs to another node.
func (s *Service) readSeats() []seat {
	if s.o.DataDir == "" {
		return nil
	}

	var record seatsRecord
	text, err := os.ReadFile(s.path())
	if err == nil {
		err = json.Unmarshal(text, &record)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.o.Logger.Warn("absent members are not known, unless another member tells of them", "file", s.path(), "error", err)
	}

	if err != nil || record.Format != seatsFormat || record.ID != s.o.ID.String() || record.Cluster != s.o.Cluster {
		return nil
	}
	return record.Seats
}

// storeSeats writes the file if it has changed. A node without classes, without others or without a future has none.
func (s *Service) storeSeats() {
	if s.o.DataDir == "" {
		return
	}

	var seats []seat
	if s.o.Engine.HasKeyClasses() && !s.o.Removed() {
		seats = s.seats()
	}
	if len(seats) < 2 {
		seats = nil
	}
	if slices.Equal(seats, s.stored) {
		return
	}

	// A failure is not repeated before the next change, or a full disk would fill the log too.
	s.stored = seats
	if err := s.writeSeats(seats); err != nil {
		s.o.Logger.Warn("the members are not stored, so after a stop of all the quotas of key classes may not grow for an absent one", "error", err)
	}
}

func (s *Service) writeSeats(seats []seat) error {
	if seats == nil {
		return os.RemoveAll(s.path())
	}

	text, err := json.Marshal(seatsRecord{Format: seatsFormat, ID: s.o.ID.String(), Cluster: s.o.Cluster, Seats: seats})
	if err != nil {
		return err
	}

	return textfile.Replace(s.path(), append(text, '\n'))
}

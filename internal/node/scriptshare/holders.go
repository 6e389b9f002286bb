package scriptshare

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// A client sends a script once, and may not call it on another node before this one has stopped. So
// each node leaves its scripts with the members that follow it in the order of IDs, its holders.

const (
	// holderCount is a constant, so that generated scripts cost a large cluster no more than a small one.
	holderCount = 2
	// passPause lets a flood of new scripts gather into few messages.
	passPause = answerWait / 8
)

// keepTopic leaves scripts with a holder.
var keepTopic = peer.Topic[given, peer.None]{Name: "SCRIPTKEEP", Wait: answerWait}

type given struct {
	Era   int64
	Words []string // for each script its digest, whether it was loaded, and its source
}

const wordsPerScript = 3

// process is a member from its start to its end. The next one has lost the spares.
type process struct {
	id   topology.NodeID
	boot uint64
}

// run ends with the node.
func (s *Service) run() {
	for await.Receive(s.ctx, s.wake) {
		if s.o.Scripts.Era() > s.known.Load() { // a flush in a transaction cannot wait for the others
			s.Flushed()
		}
		s.recheckSilent()
		if s.leaveWithHolders(false) {
			await.Sleep(s.ctx, passPause)
		}
	}
}

// leave gives the holders everything once more. Generated scripts may have displaced a spare that is
// still in use here.
func (s *Service) leave() { s.leaveWithHolders(true) }

// leaveWithHolders gives each holder what it has not had, or everything, and reports whether there was anything.
func (s *Service) leaveWithHolders(everything bool) (busy bool) {
	s.holding <- struct{}{}
	defer func() { <-s.holding }()

	had := s.holders // the count of offers up to which each has had the scripts
	s.holders = map[process]uint64{}

	for _, m := range s.nextMembers() {
		holder := process{m.ID, m.Boot}
		count, known := had[holder]
		era := s.o.Scripts.Era()

		var scripts []exec.ScriptSource
		if !known || everything {
			scripts = s.spares.all(era) // their first owners may be gone
			count = 0
		}
		own, count := s.o.Scripts.OfferedAfter(count)
		scripts = append(scripts, own...)

		busy = busy || len(scripts) > 0
		if s.give(&m, era, scripts) {
			s.holders[holder] = count
		}
	}
	return busy
}

// nextMembers returns the holders. A silent member is passed over.
func (s *Service) nextMembers() []topology.Member {
	members := slices.DeleteFunc(s.others(), s.isSilent)
	slices.SortFunc(members, func(a, b topology.Member) int { return bytes.Compare(a.ID[:], b.ID[:]) })

	first, _ := slices.BinarySearchFunc(members, s.o.Self, func(m topology.Member, self topology.NodeID) int {
		return bytes.Compare(m.ID[:], self[:])
	})
	members = slices.Concat(members[first:], members[:first])
	return members[:min(len(members), holderCount)]
}

func (s *Service) give(to *topology.Member, era int64, scripts []exec.ScriptSource) (taken bool) {
	for len(scripts) > 0 {
		q := given{Era: era}
		for size := 0; len(scripts) > 0 && size < messageBytes && len(q.Words) < wordsPerScript*messageScripts; scripts = scripts[1:] {
			next := scripts[0]
			q.Words = append(q.Words, next.SHA, strconv.FormatBool(next.Loaded), next.Source)
			size += len(next.Source)
		}

		_, err := keepTopic.Ask(s.o.Members, to, q)
		s.noteAnswer(to.ID, err)
		if err != nil {
			return false
		}
	}
	return true
}

func (s *Service) keep(q given) (peer.None, error) {
	if len(q.Words)%wordsPerScript != 0 {
		return peer.None{}, errors.New("a script is incomplete")
	}

	s.hear(q.Era)
	if q.Era != s.o.Scripts.Era() {
		return peer.None{}, nil
	}

	for words := range slices.Chunk(q.Words, wordsPerScript) {
		script := exec.ScriptSource{SHA: words[0], Loaded: words[1] == "true", Source: words[2]}
		if own, has := s.o.Scripts.Offered(script.SHA); !has || (script.Loaded && !own.Loaded) {
			s.spares.add(script, q.Era)
		}
	}
	return peer.None{}, nil
}

package compression

import (
	"math"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/storage/dictcodec"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// trialWait is how long a member may take to train. It usually takes a tenth of a second.
	trialWait = 4 * time.Second
	// minSampled is the least sample that says anything. It also keeps a trial from measuring one value.
	minSampled = 24
	// One value in heldOutPart is kept from the training, and only those are measured.
	heldOutPart = 4
	// entryOverhead is about what an entry's header and its place in the index take.
	entryOverhead = 20
)

var trialTopic = peer.Topic[string, controlapi.CompressTrial]{Name: "COMPRESS-TRY", Wait: trialWait}

// try adds up the trials of all members.
func (s *Service) try(p keypattern.Pattern) controlapi.CompressTrial {
	members, silent := trialTopic.Gather(s.o.Members, p.String())

	sum := controlapi.CompressTrial{Keys: p.String(), Silent: silent}
	for _, m := range members {
		sum.Entries += m.Entries
		sum.Collections = sum.Collections || m.Collections
		sum.Sampled += m.Sampled
		sum.MemoryNow += m.MemoryNow
		sum.MemoryThen += m.MemoryThen
		sum.ReadNS += m.ReadNS * m.Sampled
		sum.WriteNS += m.WriteNS * m.Sampled
	}

	sum.ReadNS /= max(sum.Sampled, 1)
	sum.WriteNS /= max(sum.Sampled, 1)
	return sum
}

func (s *Service) ownTrial(keys string) (controlapi.CompressTrial, error) {
	p, err := keypattern.Parse(keys)
	if err != nil {
		return controlapi.CompressTrial{}, err
	}
	return s.trial(func(db dbkey.DB, key []byte) bool { return keypattern.Fits(&p, db, key) })
}

// trial measures this node's entries that match, with a dictionary that it then drops.
func (s *Service) trial(match func(dbkey.DB, []byte) bool) (controlapi.CompressTrial, error) {
	s.trying.Lock()
	defer s.trying.Unlock()

	return Trial(s.o.Engine, match)
}

// Trial is the same for an engine without a node.
func Trial(eng *engine.Engine, match func(dbkey.DB, []byte) bool) (controlapi.CompressTrial, error) {
	var keys, keyBytes int64
	sample := eng.SampleValues(func(db dbkey.DB, key []byte) bool {
		matches := match(db, key)
		if matches {
			keys++
			keyBytes += int64(len(key))
		}
		return matches
	})

	t := controlapi.CompressTrial{Entries: sample.Entries, MemoryNow: sample.Charged, MemoryThen: sample.Charged, Collections: sample.Collections}
	if len(sample.Values) < minSampled {
		return t, nil
	}

	// No room is made for this training, because a question must not evict.
	heldOut := sample.Values[:len(sample.Values)/heldOutPart]
	d, err := dictcodec.Train(sample.Values[len(heldOut):])
	if err != nil {
		return t, err
	}

	packed := make([][]byte, len(heldOut))
	decoded := make([]byte, 0, dictcodec.MaxSampleSize+dictcodec.Slack)
	t.Sampled = int64(len(sample.Values))
	t.WriteNS = timeEach(heldOut, func(i int) { packed[i] = d.Encode(packed[i][:0], heldOut[i]) })
	t.ReadNS = timeEach(heldOut, func(i int) { decoded, _ = d.Decode(decoded[:0], packed[i], len(heldOut[i])) })

	// The sample has only the beginnings of long values.
	whole := max(1, float64(sample.ValueBytes)/float64(max(sample.Entries, 1))/(float64(totalSize(heldOut))/float64(len(heldOut))))
	t.WriteNS = int64(whole * float64(t.WriteNS))
	t.ReadNS = int64(whole * float64(t.ReadNS))

	// Entries that are compressed already have made their saving, so the result has a floor.
	saved := int64(savedShare(heldOut, packed) * float64(sample.ValueBytes))
	floor := sample.Entries*(entryOverhead+keyBytes/keys) + sample.ValueBytes - saved
	t.MemoryThen = min(t.MemoryNow, max(t.MemoryNow-saved, floor))
	return t, nil
}

// savedShare returns the share of the bytes that the engine would save. It leaves a value alone unless
// it shrinks by an eighth.
func savedShare(values, packed [][]byte) float64 {
	saved := 0
	for i, value := range values {
		if gain := len(value) - len(packed[i]) - engine.CompressedOverhead; gain >= len(value)/8 {
			saved += gain
		}
	}
	return float64(saved) / float64(totalSize(values))
}

// timeEach returns the nanoseconds that do takes for a value. The best of three rounds counts, because
// the first builds tables and any may be interrupted.
func timeEach(values [][]byte, do func(i int)) int64 {
	best := time.Duration(math.MaxInt64)
	for range 3 {
		began := time.Now()
		for i := range values {
			do(i)
		}
		best = min(best, time.Since(began))
	}
	return best.Nanoseconds() / int64(len(values))
}

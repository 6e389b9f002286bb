package control

import (
	"context"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/peer"
)

// It is the taker of keys that paces their move, so a limit that is set before a node is added has to reach that
// node. But an order lasts only until a restart, and a record of a shared map lasts for good. So the record only
// says that there has been an order, and a node to which that is news asks the members what they still obey.

// ratesName names that record among the limits.
const ratesName = "migrate-rate"

var ratesTopic = peer.Topic[peer.None, rateLimits]{Name: "RATES"}

// rateLimits are limits per second; 0 is none.
type rateLimits struct {
	Keys  int `json:"keys"`
	Bytes int `json:"bytes"`
}

// orderedRates is what this process has been told by MIGRATE RATE, or has learned of it.
type orderedRates struct {
	saved uint64 // the stamp of the record in the data directory

	mu sync.Mutex
	rateLimits
	told bool
}

func (s *Service) ratesStamp() uint64 {
	records := s.limits.Records()
	if i := slices.IndexFunc(records, func(r limitRecord) bool { return r.Name == ratesName }); i >= 0 {
		return records[i].Stamp
	}

	return 0
}

// announceRates leaves word for the nodes that join later.
func (s *Service) announceRates() {
	s.limits.Write(func(_ []limitRecord, stamp uint64) []limitRecord {
		return []limitRecord{{Name: ratesName, Stamp: stamp}}
	})
	s.limits.Sync()
}

// obeyRates carries out an order, which need not speak of bytes.
func (s *Service) obeyRates(order rateLimits, hasBytes bool) {
	o := &s.ordered
	o.mu.Lock()
	defer o.mu.Unlock()

	o.told = true
	o.Keys = order.Keys
	if hasBytes {
		o.Bytes = order.Bytes
	} else {
		_, order.Bytes = s.o.Transfer.Rates()
	}

	s.o.Transfer.SetRate(order.Keys, order.Bytes)
}

// obeyedRates leaves out a limit that CONFIG SET has lifted since.
func (s *Service) obeyedRates() rateLimits {
	s.ordered.mu.Lock()
	defer s.ordered.mu.Unlock()

	obeyed := s.ordered.rateLimits
	keys, bytes := s.o.Transfer.Rates()
	if stricter(keys, obeyed.Keys) != keys {
		obeyed.Keys = 0
	}
	if stricter(bytes, obeyed.Bytes) != bytes {
		obeyed.Bytes = 0
	}

	return obeyed
}

// learnRates runs before this node takes slots. A lower limit in its own configuration stays.
func (s *Service) learnRates(context.Context) {
	o := &s.ordered
	if s.ratesStamp() == o.saved {
		return
	}

	answers, _ := ratesTopic.Gather(s.o.Members, peer.None{})

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.told { // meanwhile, so the answers may be older
		return
	}

	for _, a := range answers {
		o.Keys = stricter(o.Keys, a.Keys)
		o.Bytes = stricter(o.Bytes, a.Bytes)
	}

	keys, bytes := s.o.Transfer.Rates()
	s.o.Transfer.SetRate(stricter(keys, o.Keys), stricter(bytes, o.Bytes))
}

// stricter returns the lower of two limits, of which 0 is none.
func stricter(a, b int) int {
	if a <= 0 || b <= 0 {
		return max(a, b)
	}

	return min(a, b)
}

package hotspot

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// Clients keep a hot key only if their program or a rule allows it. Without either, its owner carries the
// load, and somebody has to be told what to write.

const (
	// reliefTime is how long clients get to hear of a hot key, and the owner to measure the effect.
	reliefTime = 5 * time.Second
	// reliefSlack is by what factor an owner may get more reads than near caches would leave it.
	reliefSlack = 4
)

// reliefWatch raises event.HotKeyUnrelieved. It belongs to the goroutine that ends windows.
type reliefWatch struct {
	next time.Time // of the next event
}

// due returns the hottest key that lacks relief, at most once in event.UnrelievedEveryMS.
func (w *reliefWatch) due(now time.Time, keys func() []hotkey.Status, nodes int) (hotkey.Status, bool) {
	if now.Before(w.next) {
		return hotkey.Status{}, false
	}

	for _, k := range keys() {
		if lacksRelief(&k, now, nodes) {
			w.next = now.Add(event.UnrelievedEveryMS * time.Millisecond)
			return k, true
		}
	}

	return hotkey.Status{}, false
}

// lacksRelief tells whether near caches would help a key that no rule covers, and its readers use none.
func lacksRelief(k *hotkey.Status, now time.Time, nodes int) bool {
	if k.Ruled || (k.Level < hotkey.Tracked) || !k.Measured || (now.Sub(k.Since) < reliefTime) || !k.Rule.Hot(k.Load) {
		return false
	}

	// Spared alone proves little: the SDK also spares the owner by sharing requests, which needs no consent.
	expected, _ := k.Effect(k.Level, nodes)

	return !k.Spared || (k.Owner.Reads > max(reliefSlack*expected, k.Rule.Reads/10))
}

func (s *Service) reportUnrelieved(now time.Time) {
	if k, ok := s.relief.due(now, s.own.Keys, s.o.Node.View().Len()); ok {
		s.o.Node.Record(event.New(event.HotKeyUnrelieved, slotOf(s.o.Engine, k.Key), k.Owner.Reads, keypattern.Redact(dbkey.Key(k.Key))))
	}
}

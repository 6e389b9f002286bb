package hotspot

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

const (
	// maxRefusals bounds the log of refused values, and maxRefusedKey the bytes kept of a key.
	maxRefusals   = 128
	maxRefusedKey = 127 // the parser hands on 128
	// refusalEvents is the least time between two events about them.
	refusalEvents = 10 * time.Second
)

// refusals is the log of values above max-value, by key and client.
type refusals struct {
	mu     sync.Mutex
	log    []controlapi.Refusal // the latest last
	slot   uint16               // of the latest
	untold bool
	told   time.Time
}

// Refused notes a value that was too large; who has the fields about its client. It may be called
// under a slot's lock.
func (s *Service) Refused(key string, size int64, who controlapi.Refusal) {
	now := s.o.Now().UnixMilli()
	name := strings.Clone(key[:min(len(key), maxRefusedKey)])
	if len(key) > maxRefusedKey {
		name += "…"
	}
	r := controlapi.Refusal{Key: keypattern.Quote(name), Addr: s.o.Addr, Size: size,
		Client: who.Client, ClientName: event.Printable(who.ClientName), User: event.Printable(who.User), Count: 1, FirstMS: now, LastMS: now}
	host := func(addr string) string { return addr[:strings.LastIndexByte(addr, ':')+1] }
	l := &s.refusals
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.log, func(o controlapi.Refusal) bool {
		return o.Key == r.Key && o.ClientName == r.ClientName && o.User == r.User && host(o.Client) == host(r.Client)
	})
	if i >= 0 {
		r.Count, r.FirstMS, r.Size = l.log[i].Count+1, l.log[i].FirstMS, max(size, l.log[i].Size)
		l.log = slices.Delete(l.log, i, i+1)
	}
	l.log, l.slot, l.untold = append(l.log[one(len(l.log) == maxRefusals):], r), slotOf(s.o.Engine, key), true
	s.own.Wake()
}

// list returns the log, the latest first.
func (l *refusals) list() []controlapi.Refusal {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.Clone(l.log)
	slices.Reverse(list)
	return list
}

// reportRefusal makes an event of the latest refusal, if one is due.
func (s *Service) reportRefusal(now time.Time) (postponed bool) {
	l := &s.refusals
	l.mu.Lock()
	if !l.untold || now.Sub(l.told) < refusalEvents {
		defer l.mu.Unlock()
		return l.untold
	}
	r, slot := l.log[len(l.log)-1], l.slot
	l.untold, l.told = false, now
	l.mu.Unlock()
	s.o.Node.Record(event.New(event.ValueRefused, slot, r.Size, cmp.Or(strings.TrimSpace(r.ClientName+" "+r.Client), s.o.Addr)))
	return false
}

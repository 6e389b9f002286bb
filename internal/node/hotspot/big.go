package hotspot

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

const (
	// maxBigKeys bounds each list of large values.
	maxBigKeys = 100
	// BigKind names the snapshots of large values, and keptBigKeys bounds each of their lists.
	BigKind     = "big"
	keptBigKeys = 10
	// A scan reads the sizes of scanStep keys, and then rests scanRest times as long as that took.
	scanStep = 4096
	scanRest = 19
	// scanKept is how long the result of a scan serves those who do not ask for a new one.
	scanKept = 10 * time.Minute
	// A collection is warned of from this share of its limit on: an eighth.
	warnedShare = 8
	// scanWait is how long the question that starts a scan waits for its end.
	scanWait = 100 * time.Millisecond
)

// sizeScan finds the largest values. It runs only when somebody asks.
type sizeScan struct {
	wake  await.Signal
	fresh atomic.Bool // see Scanned

	mu           sync.Mutex
	running      chan struct{} // closed at the end; nil between scans
	began, ended time.Time
	scanned      int64
	largest      []sized // replaced, never written
}

type sized struct {
	key  string
	size int64
}

// scanLoop ends with s.ctx.
func (s *Service) scanLoop() {
	for sc := &s.scan; await.Receive(s.ctx, sc.wake); {
		s.scanSizes()
		sc.fresh.Store(true)
		sc.mu.Lock()
		close(sc.running)
		sc.running, sc.ended = nil, s.o.Now()
		sc.mu.Unlock()
	}
}

func (s *Service) scanSizes() {
	var largest []sized
	var scanned int64
	for cursor, least := uint64(0), int64(-1); ; {
		began := time.Now()
		cursor = s.o.Engine.Scan(cursor, scanStep, func(key []byte, it engine.Item) {
			scanned++
			if int64(it.Size) <= least {
				return
			}
			at, _ := slices.BinarySearchFunc(largest, int64(it.Size), func(k sized, size int64) int { return cmp.Compare(size, k.size) })
			largest = slices.Insert(largest, at, sized{string(key), int64(it.Size)})
			if len(largest) > maxBigKeys {
				largest, least = largest[:maxBigKeys], largest[maxBigKeys-1].size
			}
		})
		s.scan.mu.Lock()
		s.scan.largest, s.scan.scanned = slices.Clone(largest), scanned
		s.scan.mu.Unlock()
		if cursor == 0 || !await.Sleep(s.ctx, min(scanRest*time.Since(began), time.Second)) {
			return
		}
	}
}

// start begins a scan, unless one is running or the last will do. It returns nil if it did not.
func (sc *sizeScan) start(now time.Time, anew bool) (done <-chan struct{}) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	kept := scanKept
	if sc.scanned < scanStep { // it costs next to nothing
		kept = time.Second
	}
	if sc.running != nil || !anew && now.Sub(sc.ended) < kept {
		return nil
	}
	sc.running, sc.began = make(chan struct{}), now
	sc.wake.Notify()
	return sc.running
}

// ownBigKeys is this node's part of RING BIGKEYS.
func (s *Service) ownBigKeys(anew bool) controlapi.Big {
	if done := s.scan.start(s.o.Now(), anew); done != nil {
		await.Within(s.ctx, scanWait, done)
	}
	return s.knownBigKeys(maxBigKeys)
}

// Scanned reports whether a scan has ended since the last call.
func (s *Service) Scanned() bool { return s.scan.fresh.Swap(false) }

// BigSnapshot is the snapshot of BigKind.
func (s *Service) BigSnapshot() any {
	big := s.knownBigKeys(keptBigKeys)
	big.Refused, big.ScannedMS = big.Refused[:min(len(big.Refused), keptBigKeys)], max(big.ScannedMS, 0)
	return big
}

// knownBigKeys ranks so many values, without a new scan.
func (s *Service) knownBigKeys(most int) controlapi.Big {
	sc := &s.scan
	big := controlapi.Big{Refused: s.refusals.list(), MaxValue: int64(s.o.Engine.MaxValue())}
	sc.mu.Lock()
	big.Scanning, big.Scanned, big.ScannedMS = sc.running != nil, sc.scanned, sc.began.UnixMilli()
	largest := sc.largest[:min(len(sc.largest), most)]
	sc.mu.Unlock()
	reads := map[string]int64{}
	traffic := map[string]int64{} // of collections, which are read in parts
	add := func(list *[]controlapi.BigKey, key string, size int64) {
		if k, ok := s.measure(key, size); ok {
			k.Key, k.Addr, k.Reads = keypattern.Quote(key[:min(len(key), hotkey.MaxKeyLen)]), s.o.Addr, reads[key]
			k.Traffic, k.Warning = k.Size*k.Reads, warningAbout(&k)
			if k.Type != "" {
				k.Traffic = traffic[key]
			}
			*list = append(*list, k)
		}
	}
	read := slices.DeleteFunc(slices.Clone(*s.window.Load()), func(c hotkey.Count) bool {
		return c.Reads == 0 || 2*c.Error > float64(c.Accesses()) // a few samples give no rate
	})
	for _, c := range greatest(read, most, func(c hotkey.Count) int64 { return c.Bytes }) {
		reads[c.Key], traffic[c.Key] = c.Reads, c.Bytes
		add(&big.ByTraffic, c.Key, c.Bytes/c.Accesses())
	}
	for _, k := range largest {
		add(&big.BySize, k.key, k.size)
	}
	return big
}

// warningAbout says why a value's size is a risk, or returns "".
func warningAbout(k *controlapi.BigKey) string {
	switch {
	case k.Type == "" && k.Size > engine.DefaultMaxValue: // whatever max-value allows
		return "is above 256 KiB; each read or write of it delays other requests"
	case k.Type != "" && k.Size*warnedShare >= k.Limit:
		return fmt.Sprintf("is a %s that has reached %d%% of max-collection, where it cannot grow any more; trim or split it, or raise the limit",
			k.Type, 100*k.Size/k.Limit)
	}
	return ""
}

// measure returns the type, size and limit of a value; if its shard is busy, only the size that was known.
func (s *Service) measure(name string, known int64) (_ controlapi.BigKey, exists bool) {
	tx, busy, _ := s.o.Engine.TryLock(slotOf(s.o.Engine, name))
	if tx == nil {
		return controlapi.BigKey{Size: known, Limit: max(known, int64(s.o.Engine.MaxValue()))}, busy
	}
	defer tx.Unlock()
	key := tx.SelectName([]byte(name))
	st, exists := tx.Stat(key)
	k := controlapi.BigKey{Size: int64(st.Size), Limit: int64(s.o.Engine.MaxValue()), Type: exec.CollectionName(st.Type)}
	if k.Type != "" {
		k.Limit, k.Elements = int64(s.o.Engine.MaxCollection()), int64(exec.Length(tx, key))
	} else if st.Paged && k.Size > k.Limit { // a bitmap
		k.Limit = int64(s.o.Engine.MaxCollection())
	}
	return k, exists
}

// bigKeys answers RING BIGKEYS [SCAN | AT ms].
func (s *Service) bigKeys(c service.Caller, args []string) (any, error) {
	var parts []controlapi.Big
	all := controlapi.Big{MaxValue: int64(s.o.Engine.MaxValue()), ScannedMS: s.o.Now().UnixMilli()}
	switch {
	case len(args) == 0, len(args) == 1 && strings.EqualFold(args[0], "SCAN"):
		parts, all.Silent = bigTopic.Gather(s.o.Members, append([]string{"BIG"}, args...))
	case len(args) == 2 && strings.EqualFold(args[0], "AT"):
		past, err := control.Recall[controlapi.Big](s.o.Control, BigKind, args[1])
		if err != nil {
			return nil, err
		}
		parts, all.Silent, all.TakenMS, all.MaxValue = past.Parts, past.Lacking, past.TakenMS, past.Parts[0].MaxValue
	default:
		return nil, errors.New("syntax error; RING BIGKEYS takes nothing, SCAN, or AT unix-time-milliseconds")
	}
	for _, p := range parts {
		all.BySize, all.ByTraffic, all.Refused = append(all.BySize, p.BySize...), append(all.ByTraffic, p.ByTraffic...), append(all.Refused, p.Refused...)
		all.Scanning, all.Scanned, all.ScannedMS = all.Scanning || p.Scanning, all.Scanned+p.Scanned, min(all.ScannedMS, p.ScannedMS)
	}
	key := func(k controlapi.BigKey) string { return k.Key }
	all.BySize = greatest(readable(c, all.BySize, key), maxBigKeys, func(k controlapi.BigKey) int64 { return k.Size })
	all.ByTraffic = greatest(readable(c, all.ByTraffic, key), maxBigKeys, func(k controlapi.BigKey) int64 { return k.Traffic })
	all.Refused = readable(c, all.Refused, func(r controlapi.Refusal) string { return r.Key })
	all.Refused = greatest(all.Refused, maxRefusals, func(r controlapi.Refusal) int64 { return r.LastMS })
	return all, nil
}

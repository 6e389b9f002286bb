package hotspot

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// This file answers the tools of Redis and Valkey.

const (
	// valkeyKeys is how many keys HOTKEYS GET lists in Valkey's form.
	valkeyKeys = 16
	// maxRecorded bounds the keys of each metric of a recording. Beyond it the lesser half goes.
	maxRecorded = 2048
	// minFrequent is the accesses from which a key's OBJECT FREQ comes from the detector.
	minFrequent = 256
)

// The metrics of a recording: nanoseconds, and bytes.
const (
	metricCPU = iota
	metricNet
	metrics
)

// recording is what HOTKEYS START begins.
type recording struct {
	recordOptions
	began  time.Time
	active atomic.Bool

	mu            sync.Mutex
	ended         time.Time
	user, system  time.Duration // of the process at the start; once it has ended, since then
	all, selected [metrics]int64
	byKey         [metrics]map[string]int64 // nil for a metric that was not asked for
}

func (r *recording) due(now time.Time) bool {
	return r.seconds > 0 && now.Sub(r.began) >= time.Duration(r.seconds)*time.Second
}

// Record adds a sample to the recording. It does not keep key.
func (s *Service) Record(key string, weight uint32, size int, took time.Duration) {
	r := s.recording.Load()
	if r == nil || !r.active.Load() || r.due(s.o.Now()) {
		return
	}
	_, selected := slices.BinarySearch(r.slots, int64(slotOf(s.o.Engine, key)))
	name := strings.Clone(key[:min(len(key), hotkey.MaxKeyLen)])
	r.mu.Lock()
	defer r.mu.Unlock()
	for m, amount := range [metrics]int64{int64(took), int64(size)} {
		amount *= int64(weight)
		r.all[m] += amount
		if !selected && r.slots != nil {
			continue
		}
		r.selected[m] += amount
		if sums := r.byKey[m]; sums != nil {
			sums[name] += amount
			if len(sums) > maxRecorded {
				median := slices.Sorted(maps.Values(sums))[maxRecorded/2]
				maps.DeleteFunc(sums, func(_ string, sum int64) bool { return sum <= median })
			}
		}
	}
}

func (s *Service) startRecording(args []string) error {
	was := s.recording.Load()
	o, err := parseRecordOptions(args, s.o.Engine.Serving)
	if err != nil {
		return err
	}
	r := &recording{recordOptions: o, began: s.o.Now()}
	r.user, r.system = s.o.CPUTime()
	for m, wanted := range o.wanted {
		if wanted {
			r.byKey[m] = map[string]int64{}
		}
	}
	r.active.Store(true)
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.running(was) || !s.recording.CompareAndSwap(was, r) {
		return errors.New("hotkey tracking session already in progress")
	}
	s.o.Detector.Force(int(min(o.sample, hotkey.DefaultSample))) // detection goes on with the same samples
	s.own.Wake()
	return nil
}

// running reports whether a recording goes on, and stops one whose time is up.
func (s *Service) running(r *recording) bool {
	if r != nil && r.due(s.o.Now()) {
		s.stopRecording(r)
	}
	return r != nil && r.active.Load()
}

// stopRecording reports whether there was one to stop.
func (s *Service) stopRecording(r *recording) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.active.Load() {
		return false
	}
	r.ended, r.user, r.system = s.spent(r)
	s.o.Detector.Force(0)
	r.active.Store(false)
	return true
}

// spent returns the end of a recording so far, and the process's time in it. Its mutex is held.
func (s *Service) spent(r *recording) (until time.Time, user, system time.Duration) {
	if !r.active.Load() {
		return r.ended, r.user, r.system
	}
	until = s.o.Now()
	if r.due(until) {
		until = r.began.Add(time.Duration(r.seconds) * time.Second)
	}
	user, system = s.o.CPUTime()
	return until, user - r.user, system - r.system
}

// reset answers HOTKEYS RESET. Levels are not affected.
func (s *Service) reset() error {
	if r := s.recording.Load(); s.running(r) || !s.recording.CompareAndSwap(r, nil) {
		return errors.New("hotkey tracking session in progress, stop tracking first")
	}
	s.window.Store(new([]hotkey.Count))
	return nil
}

// writeHotKeys answers HOTKEYS GET: a recording as Redis does, or else the last window as Valkey does.
func (s *Service) writeHotKeys(c service.Caller, w *resp.Writer) {
	if r := s.recording.Load(); r != nil {
		fields := s.results(c, r)
		w.Array(1)
		w.Map(len(fields) / 2)
		writeAll(w, fields...)
		return
	}
	top := slices.DeleteFunc(slices.Clone(*s.window.Load()), func(k hotkey.Count) bool { return !c.MayRead(k.Key) })
	top = greatest(top, valkeyKeys, hotkey.Count.Accesses)
	if len(top) == 0 {
		w.Null()
		return
	}
	w.Array(len(top))
	for _, k := range top {
		w.Map(3)
		db, key := dbkey.Split(k.Key)
		writeAll(w, "key", key, "db", int(db), "qps", k.Accesses())
	}
}

func writeAll(w *resp.Writer, values ...any) {
	for _, v := range values {
		if list, ok := v.([]any); ok {
			w.Array(len(list))
			writeAll(w, list...)
		} else {
			controlapi.Write(w, v)
		}
	}
}

// results returns the names and values of Redis's reply. As there, the figures of keys are those of
// the sample.
func (s *Service) results(c service.Caller, r *recording) (fields []any) {
	active := s.running(r)
	r.mu.Lock()
	defer r.mu.Unlock()
	add := func(present bool, name string, value any) {
		if present {
			fields = append(fields, name, value)
		}
	}
	top := func(m int, unit int64) (list []any) {
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(r.byKey[m])), func(key string) bool { return !c.MayRead(key) })
		for _, key := range greatest(keys, int(r.count), func(key string) int64 { return r.byKey[m][key] }) {
			list = append(list, dbkey.Key(key), (r.byKey[m][key]/r.sample+unit-1)/unit)
		}
		return list
	}
	const us = int64(time.Microsecond)
	until, user, system := s.spent(r)
	some, cpu, net := r.slots != nil, r.wanted[metricCPU], r.wanted[metricNet]
	add(true, "tracking-active", one(active))
	add(true, "sample-ratio", r.sample)
	add(true, "selected-slots", r.ranges(s.o.Engine.Serving))
	add(some && r.sample > 1, "sampled-commands-selected-slots-us", r.selected[metricCPU]/r.sample/us)
	add(some, "all-commands-selected-slots-us", r.selected[metricCPU]/us)
	add(true, "all-commands-all-slots-us", r.all[metricCPU]/us)
	add(some && r.sample > 1, "net-bytes-sampled-commands-selected-slots", r.selected[metricNet]/r.sample)
	add(some, "net-bytes-all-commands-selected-slots", r.selected[metricNet])
	add(true, "net-bytes-all-commands-all-slots", r.all[metricNet])
	add(true, "collection-start-time-unix-ms", r.began.UnixMilli())
	add(true, "collection-duration-ms", until.Sub(r.began).Milliseconds())
	add(cpu, "total-cpu-time-user-ms", user.Milliseconds())
	add(cpu, "total-cpu-time-sys-ms", system.Milliseconds())
	add(net, "total-net-bytes", r.all[metricNet])
	add(cpu, "by-cpu-time-us", top(metricCPU, us))
	add(net, "by-net-bytes", top(metricNet, 1))
	return fields
}

// Frequency returns about what Redis's logarithmic counter would show for one of the busiest keys,
// and 0 for the others. The engine's own counter ends at 3, which cannot rank them.
func (s *Service) Frequency(key string) int64 {
	n := s.journal.accesses(key, s.o.Now()) + s.o.Detector.Accesses(key)
	if n < minFrequent {
		return 0
	}
	return min(5+int64(math.Sqrt(float64(n)/5)), math.MaxUint8)
}

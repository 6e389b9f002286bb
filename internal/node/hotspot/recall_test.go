package hotspot_test

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const hottest = 20

// recall compares the detector with exact counts, second by second. Each second's threshold is the
// true rate of its 20th key.
type recall struct {
	d      *hotkey.Detector
	counts map[string]int64

	ruled     bool // the detector knows the threshold
	wanted    int
	listed    int // of the 20, how many are among the detector's first 40
	ranked    int // of its own first 20, how many belong there
	hot       int // of the 20, how many it calls hot
	wrong     int // called hot with less than half of the threshold
	threshold int64
}

func (r *recall) add(id uint64) {
	key := strconv.FormatUint(id, 10)
	r.counts[key]++
	slot := ring.SlotString(key)
	if r.d.Pick(slot) {
		w := r.d.Weight(slot)
		r.d.Add(slot, key, w, false, 100)
	}
}

func (r *recall) endSecond() {
	rule := hotkey.DefaultRule()
	rule.Reads = slices.Sorted(maps.Values(r.counts))[len(r.counts)-hottest]
	top, _ := r.d.Rotate(hotkey.Window)
	var listed, hot int
	for i, c := range top {
		isHot := rule.Hot(hotkey.Load{Wanted: c.Rates, Error: c.Error})
		if isHot && 2*r.counts[c.Key] < rule.Reads {
			r.wrong++
		}
		if r.counts[c.Key] < rule.Reads {
			continue
		}
		if i < 2*hottest {
			listed++
		}
		if i < hottest {
			r.ranked++
		}
		if isHot {
			hot++
		}
	}
	r.wanted, r.listed, r.hot, r.threshold = r.wanted+hottest, r.listed+min(listed, hottest), r.hot+min(hot, hottest), r.threshold+rule.Reads
	clear(r.counts)
}

func measureRecall(t *testing.T, name string, trace []uint64, rate, runs int) recall {
	r := recall{counts: map[string]int64{}, ruled: !strings.Contains(name, "default rule")}
	for range runs {
		n := 0
		r.d = hotkey.NewDetector(hotkey.DefaultSample)
		if r.ruled {
			first := map[uint64]int64{}
			for _, id := range trace[:rate] {
				first[id]++
			}
			r.d.SetThreshold(slices.Sorted(maps.Values(first))[len(first)-hottest]) // as a rule for such keys does
		}
		clear(r.counts)
		for _, id := range trace {
			r.add(id)
			n++
			if n%rate == 0 {
				r.endSecond()
			}
		}
	}
	percent := func(n int) float64 { return 100 * float64(n) / float64(r.wanted) }
	t.Logf("%-18s %7d/s, 20th key %4d/s: in the first 40 %5.1f%%, in the first 20 %5.1f%%, called hot %5.1f%%; hot below half: %d in %d s",
		name, rate, r.threshold*hottest/int64(r.wanted), percent(r.listed), percent(r.ranked), percent(r.hot), r.wrong, r.wanted/hottest)
	return r
}

func zipfTrace(t *testing.T, length int) (ids []uint64) {
	z, err := workload.NewZipf(1, 1_000_000, 0.99)
	if err != nil {
		t.Fatal(err)
	}
	for range length {
		ids = append(ids, z.Next())
	}
	return ids
}

func TestRecall(t *testing.T) {
	if testing.Short() {
		t.Skip("a million accesses")
	}
	if r := measureRecall(t, "zipf", zipfTrace(t, 1_000_000), 200_000, 1); 100*r.listed < 95*r.wanted || r.wrong > 0 {
		t.Error("the target is 95%, and none below half")
	}
}

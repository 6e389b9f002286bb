package dispatch

import (
	"strconv"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestEveryKeyOfALongListReachesItsSlot(t *testing.T) {
	n := alone(t, func(p *Parts) { p.Settings.Single = true })
	for _, count := range []int{2, engine.MaxPrefetch, engine.MaxPrefetch + 1, maxPrefetched + 50} {
		mset := []string{"MSET"}
		mget := []string{"MGET"}
		for i := range count {
			key := strconv.Itoa(count) + ":" + strconv.Itoa(i)
			mset = append(mset, key, "of "+key)
			mget = append(mget, key)
		}

		run(t, n, 2, mset...)
		values := run(t, n, 2, mget...).Elems
		for i, key := range mget[1:] {
			if got := run(t, n, 2, "GET", key).Text(); got != "of "+key || values[i].Text() != got {
				t.Fatalf("%s: GET gives %q, MGET %q", key, got, values[i].Text())
			}
		}
	}
}

package browse_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const movingKeys = 300

// startMoving returns two nodes. The second serves its slots, but their keys are still at the first.
func startMoving(t *testing.T) cluster {
	c := cluster{TB: t}
	o := ringcache.Options{Addr: "127.0.0.1:0", MaxMemory: 64 << 20, JoinSteps: 1, WarmRate: 1,
		Users: []string{"root on >root ~* +@all"}}

	add := func() {
		n, err := ringcache.Open(o)
		c.check(err)
		t.Cleanup(func() { n.Drain(t.Context()) }) // that has ended by then; Close would wait for the paused move

		c.nodes = append(c.nodes, n)
		o.Seeds = []string{n.Addr()}
	}

	add()
	c.fill("shop:%d", movingKeys, 1)
	add()

	c.check(c.do("root", []string{"RING", "MIGRATE", "PAUSE"}).Err())

	return c
}

func TestPagesListKeysThatAreStillAtThePreviousOwner(t *testing.T) {
	keys, _ := startMoving(t).list("root")

	if (len(keys) != movingKeys) || (len(slices.Compact(keys)) != movingKeys) {
		t.Errorf("%d keys are listed, want each of %d once", len(keys), movingKeys)
	}
}

func TestTotalsAreNotCalledExactWhileKeysMove(t *testing.T) {
	sum := ring[controlapi.Prefixes](startMoving(t), "root", "BROWSE", "PREFIXES")

	if !sum.Estimated {
		t.Errorf("a total of %d keys is called exact while some of %d move", sum.Total.Keys, movingKeys)
	}
}

func TestWhyAndPeekFindAKeyThatIsStillAtThePreviousOwner(t *testing.T) {
	c := startMoving(t)

	for i := range movingKeys {
		key := fmt.Sprint("shop:", i)

		if why := ring[controlapi.Why](c, "root", "WHY", key); why.Cause != controlapi.WhyPresent {
			t.Fatalf("WHY says of %s: %s", key, why.Text)
		}
		if p := ring[controlapi.Peek](c, "root", "PEEK", key); p.Value != "v" {
			t.Fatalf("PEEK says of %s: %+v", key, p)
		}
	}

	for i := range 20 {
		if p := ring[controlapi.Peek](c, "root", "PEEK", fmt.Sprint("absent:", i)); p.Info.Type != "none" {
			t.Errorf("PEEK says of a key that was never written: %+v", p)
		}
	}
}

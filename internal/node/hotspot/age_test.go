package hotspot_test

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestProposalConcealedTheAgeOfItsRule(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		c.expect("OK", "b", "RING", "HOT", "RULE", "SET", "* ask age=3s")
		c.heat(c.key("k"), 6000)

		equal(t, ask[controlapi.Hot](c, "HOTKEYS").Keys[0].Remedy.StalenessMS, "3000")
	})
}

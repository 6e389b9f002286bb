package diagnose

import (
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// What a crash has cost: the keys of the member's last row, less those that the next owners of its
// slots have counted. Having replicas proves nothing, since a full node may hold no copies.

const (
	// takeoverWithin is how long after a death a count of inherited keys still belongs to it.
	takeoverWithin = 2 * minute
	// heirsSpread is how far apart the heirs of one member record their counts.
	heirsSpread = 2 * second
	// wellCopied is a share of copied keys that writes on their way can explain.
	wellCopied = 0.98
)

// toll is what the end of one process has cost.
type toll struct {
	endMS     int64 // of its last row
	had, lost int64 // keys
	// counted says that the next owners of all its slots have reported. Otherwise lost is only what
	// is known to have had no copy.
	counted bool
}

func (e *sighting) isDeath() bool { return e.Code == event.Dead || e.Code == event.Restarted }

// tollOf returns the cost of a death or a restart.
func (s *draft) tollOf(death *sighting) toll {
	last, crashed := s.lastRow(death)
	if !crashed {
		return toll{}
	}

	t := toll{endMS: last.End(), had: last.V[history.Keys] + last.V[history.AwaitedKeys]}
	keys, slots, at := s.inherited(death)
	copied := copiesOf(&last).OfKeys()

	switch {
	case slots > 0 && slots >= last.V[history.Slots]:
		t.counted = true
		if missing := t.had - keys; missing > s.a.members[death.Node].attrition(&last, at) {
			t.lost = missing
		}
	case s.diedTogether(death.AtMS) > s.replicas:
		t.lost = max(0, t.had-keys)
	case copied >= 0 && copied < wellCopied:
		t.lost = int64(math.Round(float64(last.V[history.MeasuredKeys]) * (1 - copied)))
	}

	return t
}

// inherited adds up what the next owners have found in a dead member's slots, and says when.
func (s *draft) inherited(death *sighting) (keys, slots, at int64) {
	for _, e := range s.events {
		// A restarted node may have its slots back a moment before the others hear of the restart.
		if e.Node != death.Node || e.AtMS < death.AtMS-second {
			continue
		}

		diedAgain := e != death && e.isDeath() && slots > 0
		if diedAgain || e.AtMS > death.AtMS+takeoverWithin {
			break
		}

		if e.Code == event.Inherited {
			keys += firstNumber(e.Arg(0))
			slots += firstNumber(e.Arg(1))
			at = e.AtMS
		}
	}

	return keys, slots, at
}

// attrition is how many keys may have gone between a member's last row and the takeover without
// being lost: clients deleted for up to a second more, and copies expire as their originals would.
func (m *member) attrition(last *history.Row, takeover int64) int64 {
	var before, fall int64
	var expiring float64
	for r := range m.track.Rows(last.End()-causeSlack, last.End()) {
		fall = max(fall, before-r.V[history.Keys])
		before = r.V[history.Keys]
		expiring = max(expiring, r.Value(history.Expired))
	}

	return fall + int64(expiring*float64(takeover-last.End())/second)
}

// addHeir adds one heir's count to that of the others, and reports whether there were any. In a
// large cluster, an event for each would crowd all others out.
func addHeir(around []*sighting, e event.Event, heir observer) bool {
	i := slices.IndexFunc(around, func(o *sighting) bool {
		return o.Code == event.Inherited && o.Node == e.Node && max(o.AtMS-e.AtMS, e.AtMS-o.AtMS) < heirsSpread
	})
	if i < 0 {
		return false
	}

	all := around[i]
	sum := event.New(event.Inherited, firstNumber(all.Arg(0))+firstNumber(e.Arg(0)), firstNumber(all.Arg(1))+firstNumber(e.Arg(1)))
	all.Args = sum.Args
	all.Text = sum.Text
	all.Says = say("{0}: {1}", "{0}：{1}", e.Addr, sum.Words())
	all.by = append(all.by, heir)

	return true
}

// aftermath says what has become of the keys of a member that died.
func (s *draft) aftermath(death *sighting) Words {
	t := s.tollOf(death)

	switch {
	case s.unsharded && (t.endMS > 0) && (t.had == 0):
		return say("It served no keys, so none are lost with it.", "它没有承担任何键，因此没有键随之丢失。")
	case s.replicas == 0 && !t.counted:
		return say("The cache refills by itself. With the setting replicas: 1, replicas would have taken over.",
			"缓存会自行回填。设置 replicas: 1 后，副本可接替这些键。")
	case t.lost > 0 && t.counted:
		return say("{0} of its {1} keys had no replica left and are lost. The cache refills by itself.",
			"它的 {1} 个键中有 {0} 个已无副本，因而丢失。缓存会自行回填。", number(t.lost), number(t.had))
	case t.lost > 0:
		return say("About {0} of its {1} keys may have no replica left. The cache refills by itself.",
			"它的 {1} 个键中约有 {0} 个可能已无副本。缓存会自行回填。", number(t.lost), number(t.had))
	case slices.ContainsFunc(s.Losses, func(l controlapi.Loss) bool { return l.Cause == controlapi.LossCrash && l.AtMS > death.AtMS-newsSpread }):
		return say("Some keys are lost in spite of the replicas. The cache refills by itself.", "尽管有副本，仍有部分键丢失。缓存会自行回填。")
	case !t.counted:
		return say("Watch the misses: it is not known how many of its keys have no replica left.", "请关注未命中次数：尚不清楚它有多少键已无副本。")
	case s.copiesFade():
		return say("Replicas took the place of its {0} keys, but only for five to ten minutes. With after-crash: keep on every node they would stay.",
			"副本已接替它的 {0} 个键，但只保留五到十分钟。在所有节点上设置 after-crash: keep 可使其一直保留。", number(t.had))
	case s.Fading.Slots > 0:
		return say("Replicas took the place of its {0} keys. Those that fade go within ten minutes.", "副本已接替它的 {0} 个键，其中淡出的部分将在十分钟内移除。", number(t.had))
	}

	return say("The cache needs nothing: replicas took the place of its {0} keys.", "缓存无需操作：副本已接替它的 {0} 个键。", number(t.had))
}

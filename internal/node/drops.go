package node

import (
	"log/slog"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// dropsEvery is how often one reason is reported while entries go on being dropped for it.
const dropsEvery = 10 * time.Second

// drops is what has been reported of dropped entries, by reason. tickLoop owns it, then Close.
type drops [handoff.Redundant]struct {
	keys uint64
	at   time.Time
}

// reportDrops writes a log line and an event for the entries that were dropped since the last.
func (l *losses) reportDrops(last bool) {
	for why, total := range l.n.transfer.Figures().Dropped {
		told := &l.drops[why]
		if total == told.keys || !last && time.Since(told.at) < dropsEvery {
			continue
		}
		name, text := handoff.Reason(why).Explain()
		l.n.log.Log(l.n.ctx, dropLevel(handoff.Reason(why)), "dropped entries: "+text, "reason", name, "keys", total-told.keys)
		l.n.Record(event.New(event.Dropped, total-told.keys, name, text))
		told.keys, told.at = total, time.Now()
	}
}

// dropLevel warns only of losses. After every good restart, a node drops what clients have changed meanwhile.
func dropLevel(why handoff.Reason) slog.Level {
	if why == handoff.ChangedElsewhere {
		return slog.LevelInfo
	}

	return slog.LevelWarn
}

package exec

import (
	"math"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// offer: RING OFFER id key ttl value [PXAT unix-ms] [DUMP]. The TTL is in ms, 0 for none. PXAT is the
// latest deadline, so that an offer that was held up on its way does not live longer for it. With
// DUMP the value is a payload of that command.
func offer(c *Call) {
	const errTime = "ERR invalid expire time in 'ring|offer' command"
	words := c.Args[6:]
	isDump := len(words)%2 == 1 && is(words[len(words)-1], "DUMP")
	if isDump {
		words = words[:len(words)-1]
	}
	capped := len(words) == 2 && is(words[0], "PXAT")
	if len(words) > 0 && !capped {
		c.W.Error(errSyntax)
		return
	}
	id, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	deadline, ok := c.integerIn(c.Args[4], 0, math.MaxInt64-c.Tx.Now(), errTime)
	if !ok {
		return
	}
	if deadline != 0 {
		deadline += c.Tx.Now()
	}
	if capped {
		latest, ok := c.integerIn(c.Args[7], 1, math.MaxInt64, errTime)
		if !ok {
			return
		}
		latest = c.Eng.FromWall(latest)
		if deadline == 0 || latest < deadline {
			deadline = latest
		}
	}
	key, value := c.Args[3], c.Args[5]
	var result engine.AddResult
	var err error
	if isDump {
		result, ok = c.Tx.OfferBy(uint64(id), key, len(value), deadline, func(to engine.Pages) bool {
			d, sound := c.undump(value)
			return sound && c.storeOffered(to, key, d)
		})
	} else {
		result, err = c.Tx.Offer(uint64(id), key, engine.TypeString, value, deadline)
	}
	switch {
	case !ok:
	case err != nil:
		c.notStored(err, key, value)
	case result == engine.WindowClosed:
		c.W.Error(replycode.Window + " this window is not open in slot " + strconv.Itoa(int(c.Tx.Slot())) + "; send RING WINDOW OPEN, then read the key again")
	default:
		c.writeBool(result == engine.Added)
	}
}

// storeOffered is storeDumped for a key that Txn.OfferBy has admitted.
func (c *Call) storeOffered(to engine.Pages, key []byte, d dumped) bool {
	if d.typ == engine.TypeString {
		err := to.Store(d.typ, d.text)
		if err != nil {
			c.notStored(err, key, d.text)
		}
		return err == nil
	}

	v := c.workspace().next(c.Tx, key)
	v.pages = to
	v.open(d.typ, nil)
	return c.admits(&d.tally, 0) && c.fill(v, d.tally.Len(), d.elements)
}

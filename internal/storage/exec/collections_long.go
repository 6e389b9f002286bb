package exec

// A command that walks a large collection takes milliseconds. On an event loop it would stop all
// clients of that loop, and other loops would wait for its shard.

const (
	// longSteps is how many elements a command reads in about a millisecond.
	longSteps = 1 << 15
	// searchSteps is what seeking, adding or removing an element by its name costs, in such reads.
	searchSteps = 8
)

// mayTake is asked before a command takes so many steps, and before it changes anything. It reports
// false if the command has given up, and is to be run again where it may take its time.
func (c *Call) mayTake(steps int) bool { return steps < longSteps || c.mayTakeLong() }

func (c *Call) mayTakeLong() bool {
	work := c.workspace()
	switch {
	case c.scripted, c.Long == nil, work.long:
	case c.OnLoop:
		c.GaveUp = true
		c.W.Buf = c.W.Buf[:work.mark]
		c.Tx.Uncount(work.hits, work.misses)
		return false
	default:
		work.long = true
		c.Long.Add(1)
	}

	return true
}

// maySearch is mayTake for a search among n items of a list. One that wants only the first match often
// finds it near the end at which it begins, and is then quick in a list of any length.
func (c *Call) maySearch(v *view, item []byte, n int, fromTail, onlyFirst bool) bool {
	if n < longSteps {
		return true
	}

	near := false
	if onlyFirst {
		matches(v, item, 0, longSteps/32, fromTail, func(int) bool {
			near = true
			return false
		})
	}

	return near || c.mayTakeLong()
}

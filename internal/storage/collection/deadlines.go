package collection

import "encoding/binary"

// Reading never changes a hash: a field whose deadline has passed is skipped, and stays stored
// until Purge or a write of its name.

// SetDeadline gives a field that exists another deadline, or with 0 none. The name must not be
// borrowed from a Collection.
func (c *Collection) SetDeadline(name []byte, deadline int64) {
	var e entry
	from, _ := c.locate(name, &e)
	if from == notFound {
		return
	}
	c.scratch.name = append(c.scratch.name[:0], e.value...)
	e.name, e.value, e.deadline = name, c.scratch.name, shifted(deadline, -c.shift)
	c.put(&e, from)
}

// Timed reports whether fields may have deadlines.
func (c *Collection) Timed() bool {
	if c.pages == nil {
		return c.packed.flags&packedTimed != 0
	}
	return c.kind == Hash && c.order.count > 0
}

// Expired returns the number of fields that wait for Purge.
func (c *Collection) Expired() int { return c.expired }

// Purge removes up to limit fields that have expired.
func (c *Collection) Purge(limit int) {
	var e entry
	for at := 0; c.expired > 0 && limit > 0; {
		if c.pages != nil {
			leaf, _ := c.order.seekRank(0)
			c.shape.read(leaf, 0, &e)
			c.removeBorrowed(e.name)
			limit--
			continue
		}
		end := c.shape.read(c.packed.run(), at, &e)
		if c.lapsed(e.deadline) {
			c.remove(nil, &e, at, end)
			limit--
		} else {
			at = end
		}
	}
}

// Soonest returns the earliest deadline of a stored field, or 0 if none has one.
func (c *Collection) Soonest() (soonest int64) {
	var e entry
	switch {
	case !c.Timed():
	case c.pages != nil:
		leaf, _ := c.order.seekRank(0)
		c.shape.read(leaf, 0, &e)
		soonest = shifted(int64(decodeScore(e.value)), c.shift)
	case c.changed:
		_, soonest = surveyDeadlines(c.packed.run(), c.now)
	default:
		soonest = c.packed.soonest
	}
	return soonest
}

// surveyDeadlines returns how many fields of a run have expired, and the earliest deadline or 0.
func surveyDeadlines(run []byte, now int64) (expired int, soonest int64) {
	soonest = MaxDeadline + 1
	for at := 0; at < len(run); {
		n, name := number(run, at)
		length, value := number(run, name+n)
		stride := value + length>>valueShift + length&valueTimed*deadlineBytes - at

		// The inner loop guesses that the next field has the same lengths: see stride.go.
		for alike := true; alike; {
			at += stride
			if length&valueTimed != 0 {
				deadline := int64(binary.LittleEndian.Uint64(run[at-8:at]) >> (64 - 8*deadlineBytes))
				soonest = min(soonest, deadline)
				if deadline < now {
					expired++
				}
			}
			alike = n|length < 0x80 && at+stride <= len(run) && int(run[at]) == n && int(run[at+1+n]) == length
		}
	}

	return expired, soonest & MaxDeadline
}

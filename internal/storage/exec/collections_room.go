package exec

import (
	"math"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
)

// A command on collections cannot know how large its reply is before it has walked them. So it writes
// the first MiB, only measures the rest, and asks the server for that much room before it changes
// anything (resp.Writer.Reserve). It is then executed again. Its working memory, the bag, is part of
// that room.

const (
	// headerBytes is enough for what a reply has before its elements.
	headerBytes = 32
	// bufferGrant is the most that a node's buffers hold without taking memory from the entries.
	bufferGrant = 16 << 20
	// scoreText is the most that a score and the header of its pair take in a reply.
	scoreText = len("*2\r\n$24\r\n-2.2250738585072014e-308\r\n")
)

// need is the memory that a command takes.
type need struct{ reply, work int }

// bulkBytes is the size of a bulk string of n bytes.
func bulkBytes(n int) int {
	size := n + len("$0\r\n\r\n")
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// bulk appends a part of an element, or measures it.
func (c *Call) bulk(b []byte) {
	if len(c.W.Buf)+len(b) <= sketchFrom || c.takes(bulkBytes(len(b))) {
		c.W.Bulk(b)
	}
}

// A sketch is a buffer for a reply or bag that has passed sketchFrom and may yet be given up. If
// each grew its own, a burst would leave more garbage than the collector can keep up with.
type sketch [resp.LargeReply + resp.LargeReply/4]byte

const sketchFrom = 32 << 10

var sketches = sync.Pool{New: func() any { return new(sketch) }}

// takes reports whether n more bytes are to be appended to the reply. If not, it has measured them.
func (c *Call) takes(n int) bool {
	w, work := c.W, c.work
	switch {
	case !w.Deferrable:
	case c.replyBytes()+n > resp.LargeReply:
		work.measured += n
		return false
	case len(w.Buf)+n > max(cap(w.Buf), sketchFrom) && work.sketch == nil:
		work.sketch, work.before = sketches.Get().(*sketch), w.Buf[:work.mark]
		w.Buf = append(work.sketch[:0], w.Buf...)
	}
	return true
}

// endSketch moves a reply to a buffer of its own.
func (c *Call) endSketch() {
	w, work := c.W, c.work
	if cap(w.Buf) > 0 && &w.Buf[:1][0] == &work.sketch[0] {
		w.Buf = append(work.before, w.Buf[work.mark:]...)
	}
	sketches.Put(work.sketch)
	work.sketch, work.before = nil, nil
}

// answerFrom says that elements of v are read only to be written by part.
func (c *Call) answerFrom(v *view) { v.Lazy, c.work.lazy = true, v }

// part is bulk for the value of a field or the item of a list, which b is unless e names its page.
func (c *Call) part(e *collection.Element, b []byte) {
	if e.Page == 0 {
		c.bulk(b)
		return
	}
	w, pages := c.W, &c.work.lazy.pages
	size := pages.PageSize(e.Page)
	if !c.takes(bulkBytes(size)) {
		return
	}
	if n := bulkBytes(size); n > cap(w.Buf)-len(w.Buf) {
		w.Buf = slices.Grow(w.Buf, max(n, len(w.Buf)))
	}
	w.BulkHeader(size)
	w.Buf = append(pages.AppendPage(w.Buf, e.Page), '\r', '\n')
}

// within follows each element of a reply, which began at start. It reports whether the reply is still
// within its limit.
func (c *Call) within(start int) bool {
	w := c.W
	if len(w.Buf)-c.work.mark > resp.LargeReply && w.Deferrable {
		c.work.measured += len(w.Buf) - start
		w.Buf = w.Buf[:start]
	}
	return !c.over()
}

// replyBytes is the size of the reply with what was only measured.
func (c *Call) replyBytes() int { return len(c.W.Buf) - c.work.mark + c.work.measured }

func (c *Call) over() bool { return c.W.Limit > 0 && c.replyBytes() > c.W.Limit }

// complete reports whether the reply is whole. If not, the command must end without a change: it has
// answered with an error, or was deferred.
func (c *Call) complete() bool {
	switch {
	case c.over() && c.sizing != nil: // it will be built up to the limit
		return c.reserve(need{reply: c.W.Limit})
	case c.over():
		c.work.measured = 0
		aboveLimit(c.W, c.work.mark)
		return false
	case c.work.measured > 0 || c.sizing != nil:
		return c.reserve(need{reply: c.replyBytes()})
	}
	return true
}

// writeDrawn is writeElement for a random element.
func (c *Call) writeDrawn(e *collection.Element, l layout) bool {
	before := c.replyBytes()
	fits := c.writeElement(e, l)
	c.work.largest = max(c.work.largest, c.replyBytes()-before)
	return fits
}

// completeDraws is complete for n random elements. The next draw may be larger: by four standard
// deviations at most, and by rare elements that are larger than any of this one. A reply that
// outgrows its room by a byte is copied whole.
func (c *Call) completeDraws(n int) bool {
	if w := c.work; w.measured > 0 && !c.over() {
		size := c.replyBytes()
		spread := min(3*w.largest*int(math.Sqrt(float64(n))), w.largest*n-size)
		unseen := size / 32
		room := size + max(spread, 0) + unseen
		if c.W.Limit > 0 {
			room = min(room, c.W.Limit)
		}
		c.wantsSpare = true
		return c.reserve(need{reply: room})
	}
	return c.complete()
}

// reserve asks for memory. It reports false if the command was deferred, and must end without a change.
func (c *Call) reserve(n need) bool {
	c.work.measured = 0
	if c.sizing != nil {
		*c.sizing, c.W.Buf = n, c.W.Buf[:c.work.mark]
		return false
	}
	if c.W.Reserve(c.work.mark, n.reply+n.work) {
		return true
	}
	c.Tx.Uncount(c.work.hits, c.work.misses)
	return false
}

// reserveBag is reserve for a command that has filled its bag. A bag that has overflowed needs
// more than a MiB, so the command does not go on with it.
func (c *Call) reserveBag(n need) bool {
	if c.sizing != nil || c.W.Deferrable && n.reply+n.work > resp.LargeReply {
		c.wantsSpare = true
		return c.reserve(n)
	}
	return true
}

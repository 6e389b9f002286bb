package arena

import "sync"

// Random access to a large arena misses the TLB more often than the caches. So the sweeper
// collapses ranges that are resident anyway into huge pages. Unlike asking for huge pages up
// front, this costs no memory.
const (
	hugeBytes = 2 << 20
	// hugeChunks is how many of the largest chunks are a huge page; arenas of
	// smaller chunks are too small to gain.
	hugeChunks = hugeBytes >> 18
	// hugePerSweep is how many huge pages one sweep makes: each copies its 2 MiB.
	hugePerSweep = 8
	// hugeSlack is how many bytes of a huge page need not be taken yet: the ends
	// of open segments and free blocks would count as memory of the process.
	hugeSlack = hugeBytes / 64
	// hugeLooks is at how many of them one sweep looks for that.
	hugeLooks = 64
	// hugeLooksInVain is how many of those looks may find gaps while writes go on. Each sweep then begins another
	// round over the same stretches, and a look costs as much as a few requests.
	hugeLooksInVain = 4
	// hugeRest is how many of those sweeps then look at nothing. In a full node the same gaps stay.
	hugeRest = 20
)

// huge is the state of huge pages.
type huge struct {
	sync.Mutex        // held while pages are made or given back; taken before the arena's
	done       []bool // per huge page: made, or not to be had
	next, left int    // where nextHuge goes on, and how many it has still to look at
	resting    int    // see hugeRest
	off        bool   // the system makes none
}

// hugeReady reports whether huge pages can be made. The lock of huge is held.
func (a *Arena) hugeReady() bool {
	if a.huge.done == nil && 1<<a.ChunkShift*hugeChunks == hugeBytes {
		a.huge.done = make([]bool, len(a.free)/hugeChunks)
	}
	return a.huge.done != nil && !a.huge.off
}

// MakeHuge makes huge pages of chunks whose memory is taken, all but a few pages. It goes through
// the arena once after each call with restart, and reports whether a part of that is left.
func (a *Arena) MakeHuge(restart bool) (more bool) {
	a.huge.Lock()
	defer a.huge.Unlock()
	if restart && a.huge.resting > 0 {
		a.huge.resting--
		a.huge.left = len(a.huge.done)
		return true
	}

	for looks, made := 0, 0; a.hugeReady(); looks++ {
		if restart && looks == hugeLooksInVain && made == 0 {
			a.huge.resting = hugeRest
		}
		if looks == hugeLooks || made == hugePerSweep || (restart && looks-made == hugeLooksInVain) {
			return true
		}
		i := a.nextHuge(restart && looks == 0)
		if i < 0 {
			break
		}
		if a.mem.resident(i*hugeBytes, hugeBytes) >= hugeBytes-hugeSlack {
			made++
			a.huge.done[i] = true
			a.huge.off = !a.mem.collapse(i*hugeBytes, hugeBytes)
		}
	}
	return false
}

// adviseHugeFor asks for huge pages, or no longer, in the stretches of which every chunk is about to
// be filled: one fault instead of one for each page. The workers that fill them then share the
// clearing of the pages, which collapsing would leave to one. Chunks are in order.
func (a *Arena) adviseHugeFor(chunks []Chunk, on bool) {
	a.huge.Lock()
	defer a.huge.Unlock()
	if !a.hugeReady() {
		return
	}
	for i := 0; i+hugeChunks <= len(chunks); i++ {
		c := chunks[i].Index
		if c%hugeChunks == 0 && chunks[i+hugeChunks-1].Index == c+hugeChunks-1 {
			a.mem.adviseHuge(c<<a.ChunkShift, hugeBytes, on)
		}
	}
}

// nextHuge returns the next huge page's worth of chunks that are all open and that
// are none yet, once each after a call with first; -1 if there is none left.
func (a *Arena) nextHuge(first bool) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open > a.most {
		return -1 // free blocks were given back, to keep within the limit (releaseGaps)
	}
	h := &a.huge
	if first {
		h.left = len(h.done)
	}
	for ; h.left > 0; h.left-- {
		i := h.next
		h.next++
		if h.next == len(h.done) {
			h.next = 0
		}
		c := i * hugeChunks
		if closed := a.empty[c/64] &^ a.taken[c/64]; closed&MaskOf(c%64, hugeChunks) == 0 && !h.done[i] {
			h.left--
			return i
		}
	}
	return -1
}

// narrow notes that a chunk was given back, and with it its huge page.
func (h *huge) narrow(chunk int) {
	if h.done != nil {
		h.done[chunk/hugeChunks] = false
	}
}

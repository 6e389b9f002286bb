package engine

import (
	"bytes"
	"encoding/binary"
)

// ghosts remembers keys that were recently evicted from the small queue, as 16-bit
// fingerprints in small FIFO sets. It takes blocks of the arena from the first eviction on. It
// remembers about as many keys as the shard holds; with many more, a repeated scan would look
// popular. A false positive (1 in 2000) costs one place in the main queue.
type ghosts struct {
	blocks []uint32 // a power of two
	sets   uint32   // in use, a power of two, from the first block on
	ways   uint32   // fingerprints of each that are in use
}

const (
	ghostSet   = 64
	ghostPrint = 2
	ghostWays  = ghostSet / ghostPrint
)

func ghostPrintOf(h uint64) uint16 { return max(1, uint16(h>>8)) }

// setAt returns set i.
func (g *ghosts) setAt(a *memory, i uint32) []byte {
	perBlock := uint32(a.BlockBytes / ghostSet)
	at := i % perBlock * ghostSet
	return a.BlockBytesAt(g.blocks[i/perBlock], 1)[at : at+ghostSet : at+ghostSet]
}

// setOf returns the part of a key's set that is in use. It is chosen by bits
// of the hash that neither the print nor the tag uses.
func (g *ghosts) setOf(a *memory, h uint64) []byte {
	return g.setAt(a, uint32(h>>24)&(g.sets-1))[:g.ways*ghostPrint]
}

func (g *ghosts) add(a *memory, h uint64) {
	if len(g.blocks) == 0 {
		return
	}
	set := g.setOf(a, h)
	copy(set[ghostPrint:], set)
	binary.LittleEndian.PutUint16(set, ghostPrintOf(h))
}

// take says whether h is remembered, and forgets it.
func (g *ghosts) take(a *memory, h uint64) bool {
	rest := g.find(a, h)
	if rest != nil {
		clear(rest[copy(rest, rest[ghostPrint:]):])
	}
	return rest != nil
}

// find returns the set of h from its print on, or nil if it is not remembered.
func (g *ghosts) find(a *memory, h uint64) []byte {
	if len(g.blocks) == 0 {
		return nil
	}
	set := g.setOf(a, h)
	var fp [ghostPrint]byte
	binary.LittleEndian.PutUint16(fp[:], ghostPrintOf(h))
	for at := 0; ; {
		i := bytes.Index(set[at:], fp[:])
		if i < 0 {
			return nil
		}
		i += at
		if i%ghostPrint == 0 {
			return set[i:]
		}
		at = i + 1
	}
}

// fit makes the table remember an eighth more keys than the shard holds.
// Sets double while they are too few, if the limit has room for their blocks: a
// copy of a set answers like the original.
func (g *ghosts) fit(e *Engine, keys int64) {
	a := &e.arena
	if keys == 0 {
		return // an empty shard has no memory
	}
	aim := max(1, uint32(keys+keys/8))
	perBlock := uint32(a.BlockBytes / ghostSet)
	for aim > g.sets*ghostWays {
		if g.sets == uint32(len(g.blocks))*perBlock && !g.grow(e) {
			break
		}
		for i := range g.sets {
			copy(g.setAt(a, g.sets+i), g.setAt(a, i))
		}
		g.sets = max(1, g.sets*2)
	}
	for g.sets > 1 && aim < g.sets*ghostWays/4 {
		g.sets /= 2
	}
	if g.sets > 0 {
		g.ways = max(1, min(ghostWays, aim/g.sets))
	}
}

// grow doubles the blocks.
func (g *ghosts) grow(e *Engine) bool {
	a := &e.arena
	n := max(1, len(g.blocks))
	if !e.tryReserve(int64(n * a.BlockBytes)) {
		return false
	}
	for range n {
		block, _ := a.TakeRun(1, a.BlockBytes)
		clear(a.BlockBytesAt(block, 1))
		g.blocks = append(g.blocks, block)
	}
	return true
}

func (g *ghosts) drop(e *Engine) {
	for _, b := range g.blocks {
		e.free(b, 1)
	}
	*g = ghosts{}
}

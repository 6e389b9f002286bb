package exec

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A script that flushes a part of the cache walks through keys or collections, page by page. Its
// bounds grow with that work, which this file measures.

// ShortWalk is how many keys or elements fit into the default bounds with ease.
const ShortWalk = 1024

// givesPage has the commands with which scripts walk.
var givesPage = [command.NumCommands]bool{
	command.Scan:             true,
	command.Keys:             true,
	command.HScan:            true,
	command.HKeys:            true,
	command.HVals:            true,
	command.HGetAll:          true,
	command.SScan:            true,
	command.SMembers:         true,
	command.SPop:             true,
	command.ZScan:            true,
	command.ZRange:           true,
	command.ZRevRange:        true,
	command.ZRangeByScore:    true,
	command.ZRevRangeByScore: true,
	command.ZPopMin:          true,
	command.ZPopMax:          true,
	command.LRange:           true,
	command.LPop:             true,
	command.RPop:             true,
}

// GotPage reports whether the last Call was of such a command.
func (r *Script) GotPage() bool { return givesPage[r.inner.Cmd.ID] }

// PageSource returns the collection that the page is from. ok is false for a page of keys.
func (r *Script) PageSource() (db engine.DB, key []byte, ok bool) {
	c := &r.inner
	return c.DB, c.Args[1], !listsKeys(c.Cmd)
}

// SourceBytes returns a size that is enough for all pages which that collection still has.
func (r *Script) SourceBytes() int64 {
	size, _ := r.inner.Tx.Size(r.inner.Args[1])
	return replyGrowth * int64(size)
}

// keyWalk counts the keys that SCAN and KEYS have looked at, whether they matched or not.
type keyWalk struct {
	visited int64
	sizes   map[int]int64 // of the databases, when the script first listed their keys
	most    int64         // their sum
}

// KeysVisited returns that count. It stays within the size of the databases, so that a script which
// scans in an endless loop gains the time of one pass only.
func (r *Script) KeysVisited() int64 {
	c := &r.inner
	w := &c.walk
	if w.visited <= ShortWalk {
		return 0
	}

	if _, known := w.sizes[int(c.DB)]; !known && listsKeys(c.Cmd) {
		if w.sizes == nil {
			w.sizes = map[int]int64{}
		}
		w.sizes[int(c.DB)] = c.keyspace().Len()
		w.most += w.sizes[int(c.DB)]
	}
	return min(w.visited, w.most)
}

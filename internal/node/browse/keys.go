package browse

import (
	"cmp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

const (
	pageKeys    = 50     // about so many make a page
	scanStep    = 16     // keys between two looks at the limits
	maxScanned  = 50_000 // keys of one member for one page
	maxShownKey = 512    // bytes
)

// keys answers BROWSE KEYS. One cursor serves the whole cluster, because every member scans in the
// order of the slots and each slot has one owner. The page ends where the first member has stopped.
func (s *Service) keys(q query) (any, error) {
	parts, silent := keysTopic.Gather(s.o.Members, q.question())
	page := mergePages(parts)
	page.Silent = silent
	return page, nil
}

func mergePages(parts []controlapi.KeyPage) (page controlapi.KeyPage) {
	end := startOf(ring.Slots)
	for _, part := range parts {
		page.Keys = append(page.Keys, part.Keys...)
		if part.Cursor != 0 {
			end = min(end, uint64(part.Cursor))
		}
	}
	slices.SortFunc(page.Keys, func(a, b controlapi.KeyInfo) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Key, b.Key), cmp.Compare(a.DB, b.DB))
	})
	if len(page.Keys) > pageKeys { // it can be cut only between slots, since keys do not tell their positions
		end = min(end, startOf(page.Keys[pageKeys-1].Slot+1))
	}
	page.Keys = slices.DeleteFunc(page.Keys, func(k controlapi.KeyInfo) bool { return startOf(k.Slot) >= end })
	if slotOf(end) < ring.Slots {
		page.Cursor = int64(end)
	}
	return page
}

// ownKeys scans until this member has its part of a page, or has done enough for one.
// It fails rather than pass over keys that a previous owner does not give.
func (s *Service) ownKeys(q query) (page controlapi.KeyPage, _ error) {
	wanted := 1 + pageKeys/max(s.o.View().Len(), 1)
	cursor := q.cursor
	began := time.Now()

	var end uint64 // of the slots that have all their wanted keys here
	for scanned := 0; (scanned < maxScanned) && (len(page.Keys) < wanted); scanned += scanStep {
		if cursor >= end {
			if (cursor != q.cursor) && (time.Since(began) > fetchingTime) {
				break
			}

			slot := uint16(slotOf(cursor))
			if err := s.fetchWanted(&q, slot); err != nil {
				return page, err
			}
			end = startOf(s.nextImported(slot))
		}

		cursor = s.o.Engine.Scan(cursor, scanStep, func(name []byte, it engine.Item) {
			db, key := dbkey.Split(name)
			if !q.wants(db, key) || !q.rules.Reads(name) || (startOf(int(s.o.Engine.Sharding.Slot(key))) >= end) {
				return
			}

			info := s.describe(db, key, it)
			if it.Type != engine.TypeString {
				info.Length = s.countElements(db, key)
			}
			page.Keys = append(page.Keys, info)
		})

		if (cursor == 0) || (cursor > end) {
			cursor = end
		}
		if slotOf(cursor) == ring.Slots {
			return page, nil
		}
	}

	page.Cursor = int64(cursor)
	return page, nil
}

func (s *Service) countElements(db dbkey.DB, key []byte) int {
	tx, err := s.o.Engine.Lock(s.o.Engine.Sharding.Slot(key))
	if err != nil {
		return 0 // the slot has just gone
	}
	defer tx.Unlock()
	tx.Select(db)
	return exec.Length(tx, key)
}

func (s *Service) describe(db dbkey.DB, key []byte, it engine.Item) controlapi.KeyInfo {
	return controlapi.KeyInfo{Key: beginning(key, maxShownKey), Cut: len(key) > maxShownKey, DB: int(db), Type: kinds[it.Type].name,
		Length: it.Size, Bytes: it.Bytes, Deadline: it.Deadline, Slot: int(s.o.Engine.Sharding.Slot(key)), Owner: s.o.Addr}
}

// beginning cuts bytes after at most so many. It does not split a character, or a text would be shown as binary.
func beginning(b []byte, most int) string {
	if len(b) <= most {
		return string(b)
	}
	end := most
	for end > most-utf8.UTFMax+1 && !utf8.RuneStart(b[end]) {
		end--
	}
	return string(b[:end])
}

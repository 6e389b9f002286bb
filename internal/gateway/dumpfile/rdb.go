package dumpfile

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Records of an RDB file that are read rather than passed over.
const (
	typeString = 0
	opImport   = 243 // in Valkey's files only
	opLibrary  = 245
	opAux      = 250
	opExpiryMS = 252
	opExpiry   = 253
	opDatabase = 254
	opEnd      = 255
)

// maxKey bounds a key in bytes. It is above the limit of any node.
const maxKey = 1 << 20

// record describes where a record ends. One with a kind is a key, which comes before the
// layout. The letters of a layout:
//
//	s a string       n a number           1 4 8 so many bytes     (...) a count, then that many times
//	f an old float   m a module's fields  a the elements of an array
type record struct{ kind, layout string }

var commonRecords = map[byte]record{
	1: {"list", "(s)"}, 10: {"list", "s"}, 14: {"list", "(s)"}, 18: {"list", "(ns)"},
	2: {"set", "(s)"}, 11: {"set", "s"}, 20: {"set", "s"},
	3: {"zset", "(sf)"}, 5: {"zset", "(s8)"}, 12: {"zset", "s"}, 17: {"zset", "s"},
	4: {"hash", "(ss)"}, 9: {"hash", "s"}, 13: {"hash", "s"}, 16: {"hash", "s"},
	7: {"module type", "nm"},
	// Entries, IDs and counts, then groups with their pending entries and consumers.
	15:  {"stream", "(ss)nnn(snn(888n)(s8(88)))"},
	19:  {"stream", "(ss)nnnnnnnn(snnn(888n)(s8(88)))"},
	21:  {"stream", "(ss)nnnnnnnn(snnn(888n)(s88(88)))"},
	244: {layout: "nnn"}, // the size of a slot
	247: {layout: "nm"},  // a module's own data
	248: {layout: "n"},   // the next key's idle time
	249: {layout: "1"},   // and its frequency
	251: {layout: "nn"},  // the size of a database
}

// dialects holds the records in which Redis and Valkey differ, by the word that a file begins with.
var dialects = map[string]map[byte]record{
	"REDIS": {
		22: {"hash", "(nss)"}, 23: {"hash", "s"}, 24: {"hash", "8(nss)"}, 25: {"hash", "8s"},
		26:  {"stream", "(ss)nnnnnnnn(snnn(888n)(s88(88)))nn(s(snn))nn"},
		27:  {"stream", "(ss)nnnnnnnn(snnn(888n)(s88(88))(88))nn(s(snn))nn"},
		28:  {"array", "a"},
		243: {layout: "(4m)"}, // what modules have attached to the next key
	},
	"VALKEY": {22: {"hash", "(ss8)"}},
}

// snapshot reads an RDB file.
type snapshot struct {
	*reader
	dialect string
	version int
	taken   time.Time

	importing *[ring.Slots]bool // nil unless the server was importing slots
}

const headerSize = 9

// beginRDB reads the header and the fields that follow it. It returns nil if there is no snapshot.
func beginRDB(r *reader) *snapshot {
	head := r.peek(headerSize)
	for dialect := range dialects {
		if !bytes.HasPrefix(head, []byte(dialect)) {
			continue
		}
		version, err := strconv.Atoi(string(r.take(headerSize)[len(dialect):]))
		if err != nil {
			r.fail("the header has no RDB version")
		}
		d := &snapshot{reader: r, dialect: dialect, version: version}
		for r.err == nil && bytes.HasPrefix(r.peek(1), []byte{opAux}) {
			r.take(1)
			name, _ := r.text(32)
			value, _ := r.text(32)
			if seconds, err := strconv.ParseInt(string(value), 10, 48); err == nil && string(name) == "ctime" {
				d.taken = time.Unix(seconds, 0)
			}
		}
		return d
	}
	return nil
}

// entries reads to the end of the snapshot.
func (d *snapshot) entries(maxValue int, yield func(importer.Entry) error) error {
	var deadline int64
	for selected := uint64(0); d.err == nil; {
		switch op := d.take(1)[0]; op {
		case opEnd:
			return d.checksum()
		case opAux:
			d.pass("ss")
		case opLibrary:
			source, _ := d.text(maxKey)
			if err := yield(library(source)); err != nil {
				return err
			}
		case opDatabase:
			selected = d.number()
		case opExpiry:
			deadline = max(1000*int64(binary.LittleEndian.Uint32(d.take(4))), 1)
		case opExpiryMS:
			deadline = max(int64(binary.LittleEndian.Uint64(d.take(8))), 1)
		default:
			e, isKey := d.entry(op, maxValue)
			if !isKey || d.err != nil {
				continue
			}
			e.Deadline, deadline = deadline, 0
			if d.importing != nil && d.importing[ring.Slot(e.Key)] {
				e = importer.Entry{Key: e.Key, Skip: stillImporting}
			}
			if selected < dbkey.MaxDatabases {
				e.Key = dbkey.Name(dbkey.DB(selected), e.Key)
			} else {
				e.Skip = importer.OtherDB
			}
			if err := yield(e); err != nil {
				return err
			}
		}
	}
	return d.err
}

func (d *snapshot) entry(op byte, maxValue int) (e importer.Entry, isKey bool) {
	if op == typeString {
		var keyFits, fits bool
		e.Key, keyFits = d.text(maxKey)
		e.Value, fits = d.text(maxValue)
		if !keyFits || !fits {
			e.Skip = importer.TooLarge
		}
		return e, true
	}
	if op == opImport && d.dialect == "VALKEY" {
		d.slotImport()
		return e, false
	}
	rec, known := commonRecords[op]
	if !known {
		rec, known = dialects[d.dialect][op]
	}
	if !known {
		d.fail("unknown record type %d in %s format %d: the file is damaged or too new; copy from the running server instead", op, d.dialect, d.version)
	}
	keyFits := false
	if rec.kind != "" {
		e.Key, keyFits = d.text(maxKey)
	}
	switch {
	case !rdb.Type(rec.kind).Stored() || maxValue == 0:
		e.Skip = rec.kind
		d.pass(rec.layout)
	case !keyFits:
		e.Skip = importer.TooLarge
		d.pass(rec.layout)
	default:
		e.SetPayload(d.payload(op, rec.layout))
	}
	return e, rec.kind != ""
}

// stillImporting is why a key is skipped that was on its way from another node. Only a part of
// it may have arrived, and the snapshot of that node has all of it.
const stillImporting = "in a slot that the server was importing"

// slotImport reads the name and the slots of an unfinished migration to the server.
func (d *snapshot) slotImport() {
	if d.importing == nil {
		d.importing = new([ring.Slots]bool)
	}

	d.pass("s")
	for n := d.number(); n > 0 && d.err == nil; n-- {
		first := d.number()
		last := d.number()
		if first > last || last >= ring.Slots {
			d.fail("the file is damaged: it names the slots %d to %d", first, last)
			return
		}

		for slot := first; slot <= last; slot++ {
			d.importing[slot] = true
		}
	}
}

// payload reads a value as DUMP would give it. It is cut off once it is too large.
func (d *snapshot) payload(op byte, layout string) []byte {
	d.copying, d.copied = true, []byte{op}
	d.pass(layout)
	value := d.copied
	d.copying, d.copied = false, nil
	return rdb.Seal(value, 0, d.version)
}

var libraryName = regexp.MustCompile(`^#!.*\bname=(\w+)`)

// library returns the entry that reports a library of functions as skipped.
func library(source []byte) importer.Entry {
	e := importer.Entry{Skip: importer.Functions}
	if m := libraryName.FindSubmatch(source); m != nil {
		e.Key = bytes.Clone(m[1])
	}
	return e
}

// transferMark ends a snapshot that is sent to a replica. `redis-cli --rdb -` leaves it in its output.
var transferMark = regexp.MustCompile(`^[0-9a-f]{40}$`)

const markSize = 40

func (d *snapshot) checksum() error {
	if d.version >= 5 {
		sum := d.sum()
		if stored := binary.LittleEndian.Uint64(d.take(8)); d.summing && stored != 0 && stored != sum {
			d.fail("the file is damaged: its checksum is wrong")
		}
	}
	d.summing = false
	if transferMark.Match(d.peek(markSize + 1)) {
		d.take(markSize)
	}
	return d.err
}

// pass reads over a layout without keeping anything, however large it is.
func (d *snapshot) pass(layout string) {
	for i := 0; i < len(layout); i++ {
		switch c := layout[i]; c {
		case 's':
			d.text(0)
		case 'n':
			d.number()
		case 'f':
			if size := d.take(1)[0]; size < 253 { // the others stand for NaN and the infinities
				d.take(int(size))
			}
		case 'm':
			for tag := d.number(); tag != 0; tag = d.number() {
				d.passOne("nn48s", tag-1)
			}
		case 'a':
			n := d.number()
			d.pass("(n)")
			for ; n > 0 && d.err == nil; n-- {
				d.number()
				d.passOne("s88s", d.number())
			}
		case '(':
			inner := bracketed(layout[i:])
			for n := d.number(); n > 0 && d.err == nil; n-- {
				d.pass(inner)
			}
			i += len(inner) + 1
		default:
			d.take(int(c - '0'))
		}
	}
}

// passOne passes over the one of several letters that a tag chooses.
func (d *snapshot) passOne(letters string, tag uint64) {
	if tag >= uint64(len(letters)) {
		d.fail("the file is damaged: invalid tag")
		return
	}
	d.pass(letters[tag : tag+1])
}

// bracketed returns what stands between the bracket that s begins with and its partner.
func bracketed(s string) string {
	for i, depth := 0, 0; ; i++ {
		switch s[i] {
		case '(':
			depth++
		case ')':
			depth--
			if depth == 0 {
				return s[1:i]
			}
		}
	}
}

package simulator

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Some keys are collections: packed and paged ones of each type, a hash that moves in several parts, and bitmaps.
// Whatever its type, a collection has fields (see encodings). Every field holds a version, and the field
// "latest" the highest. That is the key's value to the other checks.
//
// A write sets all fields. A change sets "latest" and one pair of fields, which lie in any two pages. So
// a collection that lacks a field, or has pages of different moments, gives itself away.

const (
	latestField = "latest"
	// ifPresent begins a change. It does nothing to a collection that is absent, since that would make a part of one.
	ifPresent = "if redis.call('EXISTS', KEYS[1]) == 0 then return false end\n"
	// roomy is the memory from which on a hash of several parts does not crowd out what else is counted.
	roomy = 16 << 20

	// replaceMembers adds members to a set, and removes the others of their fields.
	replaceMembers = `local new = {}
for _, m in ipairs(ARGV) do new[m:match('^%w+')] = m end
local old = redis.call('SMEMBERS', KEYS[1])
redis.call('SADD', KEYS[1], unpack(ARGV))
for _, m in ipairs(old) do if (new[m:match('^%w+')] or m) ~= m then redis.call('SREM', KEYS[1], m) end end
return 1`
	// replaceItems sets the first item of a list, and the two of a pair.
	replaceItems = `redis.call('LSET', KEYS[1], 0, ARGV[1])
local at = 1 + 2 * ARGV[2]:match('%d+')
redis.call('LSET', KEYS[1], at, ARGV[2])
return redis.call('LSET', KEYS[1], at + 1, ARGV[3])`
)

// encoding says how a type holds fields. The scripts take the elements that they write as arguments.
type encoding struct {
	read          []string // the command, without its key
	write, change string   // a command for the arguments, or a script
	element       func(field, version, padding string) []string
}

// joined is an element that has field and version in one string.
func joined(field, version, padding string) []string {
	return []string{field + "=" + version + padding}
}

var encodings = map[engine.Type]encoding{
	engine.TypeString: {write: "BITFIELD", change: "redis.call('BITFIELD', KEYS[1], unpack(ARGV)) return 1"},
	engine.TypeHash: {[]string{"HGETALL"}, "HSET", "return redis.call('HSET', KEYS[1], unpack(ARGV))",
		func(field, version, padding string) []string { return []string{field, version + padding} }},
	engine.TypeSortedSet: {[]string{"ZRANGE", "0", "-1", "WITHSCORES"}, "ZADD", "return redis.call('ZADD', KEYS[1], unpack(ARGV))",
		func(field, version, padding string) []string { return []string{version, field + padding} }},
	engine.TypeSet: {[]string{"SMEMBERS"}, replaceMembers, replaceMembers, joined},
	engine.TypeList: {[]string{"LRANGE", "0", "-1"},
		"redis.call('RPUSH', KEYS[1], unpack(ARGV)) return redis.call('LTRIM', KEYS[1], -#ARGV, -1)", replaceItems, joined},
}

// shape is the type and size of a collection. The zero value stands for a string.
type shape struct {
	typ            engine.Type
	pairs, padding int
}

// shapeOf makes collections of some of the plain keys.
func shapeOf(number int) shape {
	typ := [...]engine.Type{engine.TypeHash, engine.TypeSet, engine.TypeSortedSet, engine.TypeList}[number/64%4]
	switch {
	case number == 8:
		return shape{engine.TypeHash, 150, 1000}
	case number == 16: // the padding of a bitmap is its length where there is room: above max-value
		return shape{engine.TypeString, 5, 300_000}
	case number == 24 || number == 336:
		return shape{engine.TypeString, 5, 12_000}
	case number%64 == 0:
		return shape{typ, 3, 10}
	case number%64 == 32 && typ == engine.TypeSortedSet: // it stores each member twice
		return shape{typ, 70, 30}
	case number%64 == 32:
		return shape{typ, 65, 130}
	}
	return shape{}
}

func (k *key) isCollection() bool { return k.shape.pairs > 0 }

// withCollections adds some collections to keys, so that each is changed every few rounds.
func (w *world) withCollections(keys []*key) []*key {
	for i, k := range w.keys {
		if k.isCollection() && (w.versions+i/8)%5 == 0 && !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// elements returns the arguments that give "latest" and some pairs a version.
func (w *world) elements(k *key, version string, firstPair, pairs int) []string {
	if k.isBitmap() {
		return w.bitFields(k, version, firstPair, pairs)
	}
	width := k.shape.padding
	if w.machines["a"].memory < roomy {
		width = min(width, 200)
	}
	element, padding := encodings[k.shape.typ].element, strings.Repeat(" ", width)
	args := element(latestField, version, "")
	for i := firstPair; i < firstPair+pairs; i++ {
		args = append(args, element("a"+strconv.Itoa(i), version, padding)...)
		args = append(args, element("b"+strconv.Itoa(i), version, padding)...)
	}
	return args
}

// readCollection is the command that returns all fields.
func readCollection(k *key) []string {
	if k.isBitmap() {
		return readBitmap(k)
	}
	return slices.Insert(slices.Clone(encodings[k.shape.typ].read), 1, k.name)
}

// writeCollection is the command that gives all fields a version.
func (w *world) writeCollection(k *key, version string) []string {
	write := encodings[k.shape.typ].write
	head := []string{write, k.name}
	if strings.Contains(write, "redis.call") {
		head = []string{"EVAL", write, "1", k.name}
	}
	return append(head, w.elements(k, version, 0, k.shape.pairs)...)
}

func (w *world) changeCollection(k *key) operation {
	op := w.setOf(k)
	op.verb = opChange
	op.pair = "a" + strconv.Itoa(w.versions%k.shape.pairs)
	op.args = append([]string{"EVAL", ifPresent + encodings[k.shape.typ].change, "1", k.name}, w.elements(k, op.value, w.versions%k.shape.pairs, 1)...)
	return op
}

// fields are the versions in a collection, by field. One that it has twice is there under a second name too.
type fields map[string]string

func (f fields) add(name, version string) {
	name = strings.TrimSpace(name)
	if _, twice := f[name]; twice {
		name += " again"
	}
	f[name] = strings.TrimSpace(version)
}

func (f fields) addJoined(element string) {
	name, version, _ := strings.Cut(element, "=")
	f.add(name, version)
}

// checkWhole is check 6, and turns the reply to readCollection into that of a GET. w.mu is held.
func (w *world) checkWhole(op operation) {
	found, typ := fields{}, op.key.shape.typ
	for e := op.reply.Elems; len(e) > 0; e = e[1:] {
		switch {
		case typ == engine.TypeString:
			found.addBits(len(op.reply.Elems)-len(e), e[0])
		case typ == engine.TypeSet || typ == engine.TypeList:
			found.addJoined(e[0].Text())
		case len(e[0].Elems) == 2: // a member with its score, in RESP3
			found.add(e[0].Elems[0].Text(), e[0].Elems[1].Text())
		default:
			found.add(e[0].Text(), e[1].Text())
			e = e[1:]
		}
	}
	op.reply = resp.Value{}
	if len(found) == 0 {
		return
	}
	op.reply = resp.Value{Kind: resp.Bulk, Str: []byte(found[latestField])}
	w.result.Counts["checked: collections"]++
	if flaw := op.key.shape.flaw(found); flaw != "" {
		w.reportKey(op.key, "part", "%s returns a part of %s: %s", op.by, op.key, flaw)
	} else if !op.by.trial {
		w.checkPairs(op.key, found, op.call)
	}
}

// checkPairs is check 1 for the fields that the last change has left alone: a write of one pair must not
// make the old versions of the others last. w.mu is held.
func (w *world) checkPairs(k *key, found fields, read *call) {
	for i := range k.shape.pairs {
		pair := "a" + strconv.Itoa(i)
		v := k.origin(found[pair])
		if v == nil || found[pair] == found[latestField] {
			continue
		}

		leftAlone := func(c *change) bool { return c.pair != "" && c.pair != pair }
		w.checkReplaced(k, v, slices.DeleteFunc(slices.Clone(k.changes), leftAlone), read)
	}
}

// flaw says why fields are not those of a collection at one moment; "" if they are.
func (s shape) flaw(fields fields) string {
	if len(fields) != 2*s.pairs+1 {
		return fmt.Sprintf("it has %d of %d fields", len(fields), 2*s.pairs+1)
	}
	hasLatest := false
	for i := range s.pairs {
		a, b := fields["a"+strconv.Itoa(i)], fields["b"+strconv.Itoa(i)]
		if a != b {
			return fmt.Sprintf("pair %d has the versions %q and %q", i, a, b)
		}
		hasLatest = hasLatest || a == fields[latestField]
	}
	if !hasLatest {
		return fmt.Sprintf("no pair has the latest version, %q", fields[latestField])
	}
	return ""
}

// versionOf returns the field "latest" of a stored collection.
func versionOf(item engine.Item, pages engine.Pages) string {
	var c collection.Collection
	if item.Paged {
		c.OpenPaged(collection.Kind(item.Type), &pages)
	} else {
		c.OpenPacked(collection.Kind(item.Type), item.Value)
	}
	version := ""
	switch item.Type {
	case engine.TypeHash:
		if e := c.Get([]byte(latestField)); e != nil {
			version = string(e.Value)
		}
	case engine.TypeSortedSet:
		if e := c.Get([]byte(latestField)); e != nil {
			version = strconv.FormatFloat(e.Score, 'f', -1, 64)
		}
	default:
		c.Each(func(e *collection.Element) bool {
			if rest, found := bytes.CutPrefix(e.Member, []byte(latestField+"=")); found {
				version = string(rest)
			}
			return version == ""
		})
	}
	return version
}

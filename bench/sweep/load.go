package main

import (
	"crypto/sha1"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	pipeline = 16
	// mostRequests bounds a turn, whose requests are all encoded beforehand.
	mostRequests = 1 << 16
	// stride is a prime, so its multiples visit every key or element once before any twice.
	stride = 7919
	// manyKeys is the number of keys in MGET and its relatives.
	manyKeys = 20
	// runLength is the number of elements in a range.
	runLength = 10
)

// load is a recipe on values of one shape.
type load struct {
	recipe
	shape shape
}

func allLoads() (all []load) {
	for _, sh := range ladder() {
		for _, r := range recipesFor(sh) {
			all = append(all, load{r, sh})
		}
	}
	return all
}

func (l load) String() string {
	verb, _, _ := strings.Cut(l.do, " ")
	return strings.TrimSpace(verb+" "+l.note) + ", " + l.shape.String()
}

func (l load) isUsual() bool { return l.has(usual) && l.shape.isUsual() }

// limit is the most requests of one turn. Within it, each request finds its key about as the shape
// describes it, and on the same side of all thresholds.
func (l load) limit() int {
	switch {
	case l.has(oncePerTurn):
		return 1
	case l.has(oncePerKey):
		return l.shape.keys()
	case l.has(resizes):
		return l.shape.keys() * max(l.shape.elements/20, 1)
	}
	return mostRequests
}

// commands splits a template into the words of its commands.
func commands(template string) (all [][]string) {
	for one := range strings.SplitSeq(template, ";") {
		if words := strings.Fields(one); len(words) > 0 {
			all = append(all, words)
		}
	}
	return all
}

// writes reports whether the load may leave other data than it found.
func (l load) writes() bool {
	for _, words := range commands(l.before + ";" + l.do) {
		if !command.Lookup([]byte(words[0])).Flags.Has(command.ReadOnly) {
			return true
		}
	}
	return false
}

// request is what the placeholders of a template are filled from.
type request struct {
	load
	number  int
	key     int
	element int
	sha     string
	dump    string
	keys    int      // of the shape
	store   []string // made at the first $store
}

// encode makes n requests from a template, beginning with the given number. dump stands for $dump.
func (l load) encode(template string, first, n int, dump string) (all []loadconn.Batch) {
	parsed := commands(template)
	if len(parsed) == 0 {
		return nil
	}

	depth := pipeline
	if l.has(unpipelined) {
		depth = 1
	}

	r := request{load: l, dump: dump, sha: fmt.Sprintf("%x", sha1.Sum([]byte(l.script)))}
	r.keys = l.shape.keys()
	var args []string
	for i := range n {
		if i%depth == 0 {
			all = append(all, loadconn.Batch{})
		}
		b := &all[len(all)-1]

		r.number = first + i
		r.key = (r.number * stride) % r.keys
		r.element = (((r.number / r.keys) + r.key) * stride) % l.shape.elements
		for _, words := range parsed {
			args = args[:0]
			for _, word := range words {
				args = r.expand(args, word)
			}
			b.Bytes = resp.AppendCommandStrings(b.Bytes, args...)
			b.Replies++
		}
	}
	return all
}

// runStart is the first element of the request's range.
func (r *request) runStart() int { return r.element % (r.shape.elements - runLength + 1) }

// expand appends the arguments that a word of a template stands for.
func (r *request) expand(args []string, word string) []string {
	switch word {
	case "$store": // the whole command that stores the key
		if r.store == nil {
			r.store = r.shape.storeCommand()
		}
		args = append(args, r.store...)
		args[1] = keyName(r.key)
	case "$keys", "$keys+values": // in any slots
		for i := range manyKeys {
			args = append(args, keyName((((r.number*manyKeys)+i)*stride)%r.keys))
			if word == "$keys+values" {
				args = append(args, r.shape.value(r.number))
			}
		}
	case "$tagged", "$tagged+values": // new keys in one slot
		for i := range manyKeys {
			args = append(args, keyName(r.key)+":"+strconv.Itoa(i))
			if word == "$tagged+values" {
				args = append(args, r.shape.value(r.number))
			}
		}
	case "$run", "$scores+run": // the elements from $from to $to
		for i := r.runStart(); i < r.runStart()+runLength; i++ {
			if word == "$scores+run" {
				args = append(args, strconv.Itoa(i))
			}
			args = append(args, r.shape.name(2*i))
		}
	default:
		args = append(args, r.argument(word))
	}
	return args
}

// argument fills in a placeholder for one argument.
func (r *request) argument(word string) string {
	if word[0] != '$' {
		return word
	}

	switch word {
	case "$key":
		return keyName(r.key)
	case "$other": // a key with the same value, in the same slot
		return keyName(r.key ^ 1)
	case "$spare": // a key that is not stored, in the same slot
		return keyName(r.key) + "+"
	case "$value":
		return r.shape.value(r.number)
	case "$stored": // the value that strings begin with
		return r.shape.value(0)
	case "$old": // an element that is stored
		return r.shape.name(2 * r.element)
	case "$new":
		return r.shape.name((2 * r.element) + 1)
	case "$index": // the position and score of $old
		return strconv.Itoa(r.element)
	case "$score": // another score, among those of the others
		return strconv.Itoa((r.element + 1 + (r.number % 1013)) % r.shape.elements)
	case "$from":
		return strconv.Itoa(r.runStart())
	case "$to":
		return strconv.Itoa(r.runStart() + runLength - 1)
	case "$[from":
		return "[" + r.shape.name(2*r.runStart())
	case "$[to":
		return "[" + r.shape.name(2*(r.runStart()+runLength-1))
	case "$half":
		return strconv.Itoa(r.shape.elements / 2)
	case "$size":
		return strconv.Itoa(r.shape.elements)
	case "$now": // a time that advances by one with each request for the key, from the last score on
		return strconv.Itoa(r.shape.elements + (r.number / r.keys))
	case "$byte":
		return strconv.Itoa(r.offset())
	case "$byte+7":
		return strconv.Itoa(r.offset() + 7)
	case "$bit":
		return strconv.Itoa((8 * r.offset()) + (r.number % 8))
	case "$script":
		return r.script
	case "$sha":
		return r.sha
	case "$dump":
		return r.dump
	}
	panic("sweep: a recipe has the unknown placeholder " + word)
}

// offset is a place in a string that has eight more bytes.
func (r *request) offset() int { return (r.number * stride) % (r.shape.bytes - 8) }

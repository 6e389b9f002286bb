package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// kind is a sort of value, with recipes of its own.
type kind string

const (
	str        kind = "string"
	counter    kind = "counter"
	text       kind = "text" // words, for Lua's patterns
	hash       kind = "hash"
	list       kind = "list"
	set        kind = "set"
	integerSet kind = "integer set"
	sortedSet  kind = "sorted set"
)

// shape describes the value that every key has before a command.
type shape struct {
	kind     kind
	elements int // 1 unless it is a collection
	bytes    int // of a string, a field's value, or an element
}

// ladder has a size on each side of every threshold at which ring-cache stores or sends a value in
// another way. README.md lists the thresholds.
func ladder() (all []shape) {
	add := func(k kind, counts []int, sizes ...int) {
		for _, elements := range counts {
			for _, bytes := range sizes {
				all = append(all, shape{k, elements, bytes})
			}
		}
	}

	add(counter, []int{1}, 7)
	add(text, []int{1}, 100, 5000)
	add(str, []int{1}, 16, 100, 1000, 7000, 9000, 20_000, 60_000, 70_000, 300_000, 2_000_000)

	add(hash, []int{12, 120, 480, 540, 10_000}, 8)
	add(list, []int{12, 140, 960, 1100, 10_000}, 8)
	add(set, []int{12, 120, 240, 280, 10_000}, 8)
	add(integerSet, []int{50, 480, 540}, 8)
	add(sortedSet, []int{12, 120, 140, 1200, 10_000}, 8)

	add(hash, []int{12}, 4200, 5600)
	add(list, []int{12}, 4200, 5600)
	add(hash, []int{200}, 60, 400, 500)
	add(list, []int{200}, 60, 100)
	add(set, []int{100}, 100)
	add(sortedSet, []int{100}, 100)
	return all
}

func (sh shape) isUsual() bool {
	return sh.kind == counter || sh == shape{str, 1, 100} || (sh.elements == 12 && sh.bytes == 8)
}

func (sh shape) String() string {
	size := fmt.Sprintf("%d B", sh.bytes)
	switch {
	case sh.bytes >= 1e6:
		size = fmt.Sprintf("%g MB", float64(sh.bytes)/1e6)
	case sh.bytes >= 1e3:
		size = fmt.Sprintf("%g KB", float64(sh.bytes)/1e3)
	}

	switch {
	case sh.kind == counter:
		return string(counter)
	case sh.elements == 1:
		return fmt.Sprintf("%s of %s", sh.kind, size)
	case sh.bytes == 8:
		return fmt.Sprintf("%s of %d", sh.kind, sh.elements)
	}
	return fmt.Sprintf("%s of %d x %s", sh.kind, sh.elements, size)
}

// keys is the number of keys that a load works on. They are few enough to be stored anew after each
// load that writes, and come in pairs.
func (sh shape) keys() int {
	const mostKeys, mostElements, mostBytes = 10_000, 24_000, 2 << 20

	n := min(mostKeys, mostElements/sh.elements, mostBytes/(sh.elements*sh.bytes))
	return max(n, 2) &^ 1
}

// keyName gives keys 2n and 2n+1 one hash tag, so that a member accepts them in one command.
func keyName(key int) string {
	return "key:{" + strconv.Itoa(10_000_000+(key/2)) + "}:" + strconv.Itoa(key%2)
}

// name returns a field or member. Those with even numbers are stored, so that a new one, with an odd
// number, belongs somewhere among them. Names sort as their numbers do.
func (sh shape) name(number int) string {
	if sh.kind == integerSet {
		return strconv.Itoa(10_000_000 + number)
	}

	name := "m" + strconv.Itoa(1_000_000+number)
	if sh.kind == hash {
		return name
	}
	return name + noise[:sh.bytes-len(name)]
}

// value returns a string, or a field's value.
func (sh shape) value(variant int) string {
	switch sh.kind {
	case counter:
		return "1000000"
	case text:
		return strings.Repeat("some words in a row ", sh.bytes/20)
	}
	return noise[variant%variants:][:sh.bytes]
}

const variants = 1009

// noise is where values are cut from. It is random, so that no server gains by compression.
var noise = func() string {
	b := make([]byte, 2_000_000+variants)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}()

// fill returns the commands that store the keys from first up to end.
func (sh shape) fill(first, end int) (all []loadconn.Batch) {
	const batchBytes = 32 << 10

	store := sh.storeCommand()
	for key := first; key < end; key++ {
		if len(all) == 0 || len(all[len(all)-1].Bytes) > batchBytes {
			all = append(all, loadconn.Batch{})
		}

		store[1] = keyName(key)
		b := &all[len(all)-1]
		b.Bytes = resp.AppendCommandStrings(b.Bytes, store...)
		b.Replies++
	}
	return all
}

// storeCommand returns the command that stores a value of this shape, with its key left empty.
func (sh shape) storeCommand() []string {
	verb := "SET"
	var args []string
	for i := range sh.elements {
		switch sh.kind {
		case hash:
			verb = "HSET"
			args = append(args, sh.name(2*i), sh.value(i))
		case list:
			verb = "RPUSH"
			args = append(args, sh.name(2*i))
		case set, integerSet:
			verb = "SADD"
			args = append(args, sh.name(2*i))
		case sortedSet:
			verb = "ZADD"
			args = append(args, strconv.Itoa(i), sh.name(2*i))
		default:
			args = append(args, sh.value(0))
		}
	}
	return append([]string{verb, ""}, args...)
}

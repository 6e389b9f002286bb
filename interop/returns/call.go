package main

import (
	"fmt"
	"math"
	"time"
)

// verb is what a call asks for.
type verb uint8

const (
	read      verb = iota // GET
	readRenew             // GETEX
	renew                 // PEXPIRE
	write                 // SET
	change                // SET XX
	end                   // DEL
	acquire               // SET NX
	extend                // a script that renews a lock if it has the caller's token
	release               // a script that deletes it on the same condition
	count                 // INCR; a counter's version is its value
)

func (v verb) String() string {
	return [...]string{"GET", "GETEX", "PEXPIRE", "SET", "SET XX", "DEL", "SET NX", "extend", "release", "INCR"}[v]
}

// tellsValue reports whether the reply has the key's value. The others but SET only tell whether there is one.
func (v verb) tellsValue() bool {
	return v == read || v == readRenew || v == extend || v == release || v == count
}

func (v verb) renews() bool { return v == readRenew || v == renew || v == extend }

func (v verb) stores() bool { return v == write || v == change || v == acquire }

// version numbers the values of one key from 1, in the order in which the application has made them.
type version int32

const (
	none    version = 0
	garbage version = -1 // bytes that the application has never sent for this key
)

// forEver is the deadline of a key without a TTL.
const forEver = time.Duration(math.MaxInt64)

// unknownNode stands for the machine of a call where the application cannot tell it.
const unknownNode = -1

// call is one command on one key, as the application saw it. Instants count from the start of the run.
type call struct {
	verb  verb
	value version       // what it stores, or the token that it names
	ttl   time.Duration // what it sets

	sent  time.Duration
	ended time.Duration
	door  string // the client that sent it
	node  int    // the machine to which it went last

	failure string  // "" if it was answered
	found   bool    // the key existed before the call
	saw     version // its value then, if the verb tells it
}

// entry is a key as one node may hold it. The zero value is an absent key.
type entry struct {
	value version
	until time.Duration // it cannot expire before; the node has started the TTL at some time after the call was sent
}

func (e entry) mayHaveExpired(by time.Duration) bool {
	return e.value != none && by >= e.until-rounding
}

// effect is what a call has done to an entry.
type effect uint8

const (
	untouched effect = iota
	renewed
	rewritten // stored or deleted
)

// fits reports whether a node with this entry would have given the call's answer.
func (c *call) fits(e entry) bool {
	switch {
	case c.verb == write, c.verb == end:
		// A DEL that counts no key has lost nothing: the session was to end, and later reads show whether it has.
		return true
	case c.verb.tellsValue():
		return c.saw == e.value
	default:
		return c.found == (e.value != none)
	}
}

// rulesOut reports whether the answer shows that it has not come from this entry, expired or not.
func (c *call) rulesOut(e entry) bool {
	return c.failure == "" && !c.fits(e) && (c.found || !e.mayHaveExpired(c.ended))
}

// met returns an entry that fits the call's answer. likely is its value if the answer only says that there is one.
func (c *call) met(likely version) entry {
	switch {
	case c.verb.tellsValue():
		return entry{value: c.saw}
	case c.found:
		return entry{value: likely}
	default:
		return entry{}
	}
}

// runOn returns what the call makes of an entry.
func (c *call) runOn(e entry) (entry, effect) {
	exists := e.value != none
	own := exists && e.value == c.value
	until := c.sent + c.ttl

	switch {
	case c.verb == write, c.verb == change && exists, c.verb == acquire && !exists:
		return entry{c.value, until}, rewritten
	case c.verb == count:
		return entry{e.value + 1, forEver}, rewritten
	case c.verb == end, c.verb == release && own:
		return entry{}, rewritten
	case c.verb == readRenew && exists, c.verb == renew && exists, c.verb == extend && own:
		return entry{e.value, until}, renewed
	default:
		return e, untouched
	}
}

// request describes what was asked.
func (c *call) request() string {
	text := c.verb.String()
	if c.value != none {
		text += fmt.Sprint(" v", c.value)
	}
	if c.ttl > 0 {
		text += fmt.Sprint(" ", c.ttl)
	}

	return text
}

// outcome describes what came of it.
func (c *call) outcome() string {
	switch {
	case c.failure != "":
		return "failed: " + c.failure
	case c.verb == write:
		return "stored"
	case c.verb == acquire && c.found:
		return "refused"
	case c.verb == acquire:
		return "granted"
	case (c.verb == count) && (c.saw != garbage):
		return fmt.Sprint("v", c.saw+1)
	case !c.found:
		return "absent"
	case c.saw == garbage:
		return "bytes that nobody wrote"
	case c.verb.tellsValue():
		return fmt.Sprint("v", c.saw)
	default:
		return "done"
	}
}

package main

import (
	"bytes"
	"strings"

	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	burstRequests = 2048
	keyDigits     = "0000000000"
)

// fullLoad is a request to a full server. In its templates, the number of a key follows each "#".
type fullLoad struct {
	name    string
	do      string
	store   string // makes a key that the request needs; "" if it takes new keys
	lookups int    // keys in a request whose absence gives an empty reply
}

var (
	fullValue   = strings.Repeat("v", 100)
	storeNew    = "SET fill:# " + fullValue
	storeString = "SET text:# " + fullValue
	storeHash   = "HSET hash:#" + strings.NewReplacer(" ", " field-0", "=", " value-0000").Replace(" a= b= c= d= e= f= g= h= i= j= k= l=")
)

var fullLoads = []fullLoad{
	{"GET", "GET text:#", storeString, 1},
	{"SET of new keys, evicting", storeNew, "", 0},
	{"SETEX of stored keys", "SETEX text:# 3600 " + fullValue, storeString, 0},
	{"MGET of 20", "MGET" + strings.Repeat(" text:#", manyKeys), storeString, manyKeys},
	{"DEL and SET of one key", "DEL text:#;" + storeString, storeString, 1}, // DEL alone would empty the server
	{"INCR", "INCR hits:#", "SET hits:# 100000", 0},
	{"EXPIRE", "EXPIRE text:# 3600", storeString, 1},
	{"HSET", "HSET hash:# field-0f value-1111", storeHash, 0},
	{"HGET", "HGET hash:# field-0f", storeHash, 1},
	{"HGETALL", "HGETALL hash:#", storeHash, 1},
}

// burst is burstRequests encoded requests. Its keys change in place, because the server would sit
// idle while new requests are encoded.
type burst struct {
	batches  []batch
	numbers  [][]byte // the digits of each key, within batches
	commands int      // of a request; they share its key
}

func newBurst(template string) (b burst) {
	var request []byte
	for _, words := range commands(strings.ReplaceAll(template, "#", "#"+keyDigits)) {
		request = resp.AppendCommandStrings(request, words...)
		b.commands++
	}

	for range burstRequests / pipeline {
		encoded := bytes.Repeat(request, pipeline)
		b.batches = append(b.batches, batch{encoded, pipeline * b.commands})
		for _, rest := range bytes.Split(encoded, []byte("#"))[1:] {
			b.numbers = append(b.numbers, rest[:len(keyDigits)])
		}
	}
	return b
}

// withKeys returns the batches with the next keys.
func (b burst) withKeys(next func() int) []batch {
	var key int
	for i, digits := range b.numbers {
		if i%b.commands == 0 {
			key = next()
		}
		copy(digits, keyDigits)
		workload.PutDigits(digits, key)
	}
	return b.batches
}

package main

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// usualLoads are the rows of the manual. x32 is the depth of the pipeline, and 4kb the size of the values.
const usualLoads = "get,set,get-x32,set-x32,connect,tls-get,tls-get-x32,tls-get-4kb,script,script-x16,get-100kb,set-100kb"

const (
	// maxStored bounds the bytes of large values, which every server must keep.
	maxStored = 64 << 20
	// limiter is the usual script that counts requests in a fixed window.
	limiter = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n"
)

// load is the requests of one row.
type load struct {
	conns, pipeline, size, keys int

	verb    string // GET, SET, MGET or EVALSHA; a pipeline of MGET is one command
	tls     bool
	connect bool // each batch comes on a new connection
}

// named returns l changed by the words of a name.
func (l load) named(name string) (load, error) {
	l.verb = "GET"
	l.pipeline = 1

	for word := range strings.SplitSeq(name, "-") {
		digits, deep := strings.CutPrefix(word, "x")
		digits, large := strings.CutSuffix(digits, "kb")

		switch n, _ := strconv.Atoi(digits); {
		case word == "get", word == "set":
			l.verb = strings.ToUpper(word)
		case word == "script":
			l.verb = "EVALSHA"
		case word == "tls":
			l.tls = true
		case word == "connect":
			l.connect = true
		case n > 0 && large && !deep:
			l.size = n << 10
			l.keys = max(min(l.keys, maxStored/l.size), 1)
		case n > 0 && deep && !large:
			l.pipeline = n
		default:
			return l, fmt.Errorf("unknown load %q; examples are %s", name, usualLoads)
		}
	}

	return l, nil
}

// fill stores what the load needs.
func (l load) fill() []loadconn.Batch {
	l.pipeline = 100
	if l.verb != "EVALSHA" {
		l.verb = "SET"
		return l.batches()
	}

	script := loadconn.Batch{Bytes: resp.AppendCommandStrings(nil, "SCRIPT", "LOAD", limiter), Replies: 1}
	return append([]loadconn.Batch{script}, l.batches()...)
}

// batches use each key once, in random order. They are encoded beforehand, so that the server does not wait for that.
func (l load) batches() (all []loadconn.Batch) {
	value := strings.Repeat("v", l.size)
	sha := fmt.Sprintf("%x", sha1.Sum([]byte(limiter)))

	// The last pipeline is filled up with the first keys.
	order := rand.New(rand.NewPCG(1, 1)).Perm(l.keys)
	for i := 0; len(order)%l.pipeline != 0; i++ {
		order = append(order, order[i])
	}

	for numbers := range slices.Chunk(order, l.pipeline) {
		batch := loadconn.Batch{Replies: l.pipeline}
		many := []string{"MGET"}
		for _, number := range numbers {
			key := fmt.Sprintf("key:%012d", number)
			switch l.verb {
			case "GET":
				batch.Bytes = resp.AppendCommandStrings(batch.Bytes, "GET", key)
			case "SET":
				batch.Bytes = resp.AppendCommandStrings(batch.Bytes, "SET", key, value)
			case "EVALSHA":
				batch.Bytes = resp.AppendCommandStrings(batch.Bytes, "EVALSHA", sha, "1", key, "60000")
			case "MGET":
				many = append(many, key)
			}
		}

		if l.verb == "MGET" {
			batch = loadconn.Batch{Bytes: resp.AppendCommandStrings(nil, many...), Replies: 1}
		}
		all = append(all, batch)
	}

	return all
}

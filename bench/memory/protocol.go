package main

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const batch = 500 // writes that are sent before their replies are read

// protocol says how to store an item and how to ask for the number of items.
type protocol struct {
	set    func(dst []byte, it *item, ttl time.Duration) []byte
	count  string // the request
	prefix string // of the line that has the number
	end    string // prefix of the last line of that reply
}

var redis = &protocol{
	count: "*1\r\n$6\r\nDBSIZE\r\n", prefix: ":",
	set: func(dst []byte, it *item, ttl time.Duration) []byte {
		args := [][]byte{[]byte("SET"), it.key, it.value}
		if ttl > 0 {
			args = append(args, []byte("PX"), fmt.Append(nil, ttl.Milliseconds()))
		}
		return resp.AppendCommand(dst, args...)
	},
}

var memcached = &protocol{
	count: "stats\r\n", prefix: "STAT curr_items ", end: "END",
	set: func(dst []byte, it *item, ttl time.Duration) []byte {
		return fmt.Appendf(dst, "set %s 0 %d %d\r\n%s\r\n", it.key, int(ttl.Seconds()), len(it.value), it.value)
	},
}

// process is one running server and a connection to it.
type process struct {
	*servers.Cache
	speak *protocol
	pool  *loadconn.Pool
}

// start runs a server with a limit, or with the smallest that it takes.
func start(product servers.Product, mib int) (p *process, err error) {
	const leastOfMemcached = 2

	p = &process{speak: redis}
	if product.Kind == servers.Memcached {
		p.speak = memcached
		mib = max(mib, leastOfMemcached)
	}
	if p.Cache, err = product.Start(servers.Options{MemoryMiB: mib}); err != nil {
		return nil, err
	}
	p.pool = loadconn.NewPool(p.Addr, 1, nil)

	return p, nil
}

func (p *process) stop() {
	p.pool.Close()
	p.Close()
}

// load stores the items from first to last - 1. A write that memcached refuses shows only in the number of items.
func (p *process) load(first, last int, sh shape, ttl time.Duration) error {
	_, err := p.pool.Send(func(send func(loadconn.Batch) bool) {
		var b loadconn.Batch
		for it := newItem(sh); first < last; first += batch {
			b = loadconn.Batch{Bytes: b.Bytes[:0], Replies: min(batch, last-first)}
			for i := range b.Replies {
				it.set(first + i)
				b.Bytes = p.speak.set(b.Bytes, it, ttl)
			}

			if !send(b) {
				return
			}
		}
	}, 1)

	return err
}

// items returns how many items the server holds.
func (p *process) items() (count int, err error) {
	conn := p.pool.Conns[0]
	conn.Send([]byte(p.speak.count))

	err = errors.New("the server tells no number of items")
	for line := conn.Reply(); conn.Err == nil; line = conn.Reply() {
		if number, found := strings.CutPrefix(string(line), p.speak.prefix); found {
			count, err = strconv.Atoi(number)
		}
		if strings.HasPrefix(string(line), p.speak.end) {
			break
		}
	}

	return count, cmp.Or(conn.Err, err)
}

// item makes keys and values: keys of one length that differ in their last
// digits, values that do not compress.
type item struct {
	key, value []byte
}

func newItem(sh shape) *item {
	it := &item{key: make([]byte, sh.Key), value: make([]byte, sh.Value)}
	copy(it.key, "user:profile:by-identifier:of-the-account:")
	for i := range it.value {
		it.value[i] = 'a' + byte((i*7+i>>3)%26)
	}
	return it
}

// set changes the item to number i.
func (it *item) set(i int) {
	digits := it.key[max(0, len(it.key)-12):]
	copy(digits, "000000000000")
	workload.PutDigits(digits, i)
	copy(it.value, digits)
}

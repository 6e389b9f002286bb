package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	ioTimeout = 30 * time.Second
	batch     = 500 // writes that are sent before their replies are read
)

// protocol says how to store an item and how to ask for the number of items.
type protocol struct {
	set    func(dst []byte, it *item, ttl time.Duration) []byte
	stored string // the reply to set
	count  string // the request
	prefix string // of the line that has the number
	end    string // prefix of the last line of that reply
}

var redis = &protocol{
	stored: "+OK", count: "*1\r\n$6\r\nDBSIZE\r\n", prefix: ":",
	set: func(dst []byte, it *item, ttl time.Duration) []byte {
		args := [][]byte{[]byte("SET"), it.key, it.value}
		if ttl > 0 {
			args = append(args, []byte("PX"), fmt.Append(nil, ttl.Milliseconds()))
		}
		return resp.AppendCommand(dst, args...)
	},
}

var memcached = &protocol{
	stored: "STORED", count: "stats\r\n", prefix: "STAT curr_items ", end: "END",
	set: func(dst []byte, it *item, ttl time.Duration) []byte {
		return fmt.Appendf(dst, "set %s 0 %d %d\r\n%s\r\n", it.key, int(ttl.Seconds()), len(it.value), it.value)
	},
}

// exchange sends a request and reads lines until complete says that they are all there.
func (p *process) exchange(request []byte, complete func(lines []string) bool) (lines []string, err error) {
	p.conn.Send(request)
	for line := p.conn.Reply(); p.conn.Err == nil; line = p.conn.Reply() {
		lines = append(lines, string(line))
		if complete(lines) {
			return lines, nil
		}
	}
	return nil, fmt.Errorf("%w; the server's log ends: %s", p.conn.Err, p.Log())
}

// load stores the items from first to last - 1.
func (p *process) load(first, last int, sh shape, ttl time.Duration) error {
	var request []byte
	for it := newItem(sh); first < last; first += batch {
		request = request[:0]
		n := min(batch, last-first)
		for i := range n {
			it.set(first + i)
			request = p.speak.set(request, it, ttl)
		}
		replies, err := p.exchange(request, func(lines []string) bool { return len(lines) == n })
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(replies, func(r string) bool { return r != p.speak.stored }); i >= 0 {
			return fmt.Errorf("a write was answered by %q, want %q", replies[i], p.speak.stored)
		}
	}
	return nil
}

// items returns how many items the server holds.
func (p *process) items() (int, error) {
	lines, err := p.exchange([]byte(p.speak.count), func(l []string) bool { return strings.HasPrefix(l[len(l)-1], p.speak.end) })
	for _, line := range lines {
		if n, ok := strings.CutPrefix(line, p.speak.prefix); ok {
			return strconv.Atoi(n)
		}
	}
	return 0, cmp.Or(err, fmt.Errorf("no number of items in the reply %q", lines))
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

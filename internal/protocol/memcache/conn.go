package memcache

import (
	"bytes"
	"slices"
	"strconv"
	"sync"
)

// Version is the release of memcached whose protocol this is.
const Version = "1.6.18"

const (
	maxKey = 250
	// maxLine bounds a request line, and maxLogin everything that precedes signing in, in bytes.
	maxLine, maxLogin = 1 << 20, 4 << 10
	// maxWords bounds the words of a request other than a retrieval.
	maxWords = 24
	// keepRoom is the most scratch space that a connection keeps.
	keepRoom = 4 << 10

	errFormat   = "CLIENT_ERROR bad command line format"
	errExptime  = "CLIENT_ERROR invalid exptime argument"
	errTooLarge = "SERVER_ERROR object too large for cache"
)

// Protocol is what the connections of a proxy share.
type Protocol struct {
	MaxValue func() int  // of the stored form, in bytes
	Miss     func() bool // whether a key whose node fails is a miss

	replies sync.Pool
}

// Conn translates for one client. It implements server.Dialect.
type Conn struct {
	// OnBinary, if not nil, is called when the client is refused for speaking the binary protocol.
	OnBinary func()

	p *Protocol

	// Of the current request.
	words, args [][]byte
	room        []byte // what args point into, besides the request
	reply       *reply

	skip int        // bytes of a refused value that are still to come
	list *retrieval // whose further keys come next
}

// retrieval is a get, gets, gat or gats. Each of its keys becomes a command.
type retrieval struct {
	cas, touch bool
	exptime    int64
	left       int    // bytes of the line
	failure    string // of an earlier key
}

// NewConn returns the state of a new connection.
func (p *Protocol) NewConn() *Conn { return &Conn{p: p} }

// Next implements server.Dialect.
func (c *Conn) Next(in []byte, signedIn bool) (args [][]byte, n int, render func(dst, reply []byte) []byte) {
	clear(c.args)
	c.args, c.room, c.reply = c.args[:0], c.room[:0], c.p.newReply()
	switch {
	case c.skip > 0:
		n = min(c.skip, len(in))
		c.skip -= n
	case c.list != nil:
		n = c.nextKey(c.list, in)
	default:
		n = c.request(in, signedIn)
	}
	clear(c.words)
	if n == 0 {
		c.p.replies.Put(c.reply)
		return nil, 0, nil
	}
	args = c.args
	if n > keepRoom { // it would keep a large buffer alive
		c.args, c.room = nil, nil
	}
	return args, n, c.reply.render
}

// request reads a request, and returns its size, or 0 if it is incomplete.
func (c *Conn) request(in []byte, signedIn bool) int {
	limit := maxLine
	if !signedIn {
		limit = maxLogin
	}
	n := bytes.IndexByte(in[:min(len(in), limit)], '\n') + 1
	switch {
	case in[0] == binaryRequest:
		return c.refuseBinary(in)
	case n == 0 && len(in) >= limit:
		return c.hangUp(in, "CLIENT_ERROR the line is longer than "+strconv.Itoa(limit)+" bytes; ask for fewer keys at once")
	case n == 0:
		return 0
	}
	c.words = c.words[:0]
	for word, rest := cutWord(chomp(in[:n])); len(word) > 0 && len(c.words) <= maxWords; word, rest = cutWord(rest) {
		c.words = append(c.words, word)
	}
	var v verb
	if len(c.words) > 0 {
		v = verbs[string(c.words[0])]
	}
	switch words := len(c.words); {
	case v.run == nil && words > 0 && bytes.HasPrefix(c.words[words-1], []byte("HTTP/")): // a browser that was sent here
		return c.hangUp(in, "")
	case !signedIn:
		return c.login(in, n)
	case v.run == nil || words < v.least || words > v.most:
		return c.answer(n, "ERROR")
	case v.noreply && words > v.least && string(c.words[words-1]) == "noreply":
		c.reply.quiet, c.words = true, c.words[:words-1]
	}
	return v.run(c, in, n)
}

func chomp(line []byte) []byte { return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")) }

func cutWord(text []byte) (word, rest []byte) {
	word, rest, _ = bytes.Cut(bytes.TrimLeft(text, " "), []byte(" "))
	return word, bytes.TrimLeft(rest, " ")
}

// answer sets a response that needs no command, and passes n on.
func (c *Conn) answer(n int, line string) int {
	c.reply.yes = line
	return n
}

func (c *Conn) hangUp(in []byte, line string) int {
	c.add("QUIT")
	return c.answer(len(in), line)
}

// add appends a word of the command, and further arguments.
func (c *Conn) add(word string, args ...[]byte) {
	c.addJoined(word, nil)
	c.args = append(c.args, args...)
}

func (c *Conn) addJoined(word string, token []byte) {
	c.keep(append(append(c.room, word...), token...))
}

// keep makes an argument of what was appended to c.room.
func (c *Conn) keep(grown []byte) {
	c.args, c.room = append(c.args, slices.Clip(grown[len(c.room):])), grown
}

// addExpiry appends the options of SET or GETEX for an expiration time other than 0.
func (c *Conn) addExpiry(exptime int64) {
	if exptime > 0 && exptime <= MaxRelative {
		c.add("EX")
	} else {
		c.add("EXAT")
	}
	c.keep(strconv.AppendInt(c.room, max(exptime, 1), 10))
}

// block returns the size bytes that follow a line of n bytes, and the size of both. Without data,
// the request is incomplete or has been answered.
func (c *Conn) block(in []byte, n, size int) (data []byte, total int) {
	total = n + size + 2
	switch {
	case len(in) < total:
		return nil, 0
	case string(in[total-2:total]) != "\r\n":
		return nil, c.answer(total, "CLIENT_ERROR bad data chunk")
	}
	return in[n : n+size], total
}

// refuse answers a request without reading its data.
func (c *Conn) refuse(n, size int, line string) int {
	c.skip = size + 2
	return c.answer(n, line)
}

// login reads memcached's way of signing in: a set whose data is a user and a password.
func (c *Conn) login(in []byte, n int) int {
	if len(c.words) < 5 || string(c.words[0]) != "set" {
		return c.answer(n, "CLIENT_ERROR unauthenticated")
	}
	size, ok := unsigned(c.words[4], 30)
	if !ok || size > maxLogin {
		return c.hangUp(in, "CLIENT_ERROR unauthenticated")
	}
	data, n := c.block(in, n, int(size))
	user, password, ok := bytes.Cut(data, []byte(" "))
	switch {
	case ok:
		c.add("AUTH", user, password)
		c.reply.yes = "STORED"
	case data != nil:
		c.reply.yes = "CLIENT_ERROR bad authentication token format"
	}
	return n
}

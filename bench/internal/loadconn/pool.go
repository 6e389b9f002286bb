package loadconn

import (
	"cmp"
	"crypto/tls"
	"iter"
)

// Batch is encoded commands that are sent at once.
type Batch struct {
	Bytes   []byte
	Replies int
}

// Pool is connections to one server, which one goroutine keeps busy.
type Pool struct {
	Conns []*Conn
	// Redial gives each batch a new connection.
	Redial bool

	addr   string
	secure *tls.Config
}

// NewPool opens so many connections; secure may be nil. One that has failed says so when it is used.
func NewPool(addr string, size int, secure *tls.Config) *Pool {
	p := &Pool{addr: addr, secure: secure}
	for range size {
		p.Conns = append(p.Conns, DialWith(addr, usualBuffer, secure))
	}

	return p
}

// Close ends all connections.
func (p *Pool) Close() {
	for _, c := range p.Conns {
		c.Close()
	}
}

// Send keeps one batch under way on each of the first width connections, and returns when all are answered. It
// counts the replies that are empty; see Skipped. After a Refusal it goes on, so that no reply is left unread.
func (p *Pool) Send(batches iter.Seq[Batch], width int) (empty int, err error) {
	var refusal error
	owed := make([]int, width)
	collect := func(i int) error {
		empty += p.Conns[i].Skip(owed[i]).Empty
		refusal = cmp.Or(refusal, p.Conns[i].TakeRefusal())

		return p.Conns[i].Err
	}

	next := 0
	for batch := range batches {
		if err := collect(next); err != nil {
			return empty, err
		}
		if p.Redial {
			p.Conns[next].redial(p.addr, p.secure)
		}

		p.Conns[next].Send(batch.Bytes)
		owed[next] = batch.Replies
		next = (next + 1) % width
	}

	for i := range width {
		if err := collect((next + i) % width); err != nil {
			return empty, err
		}
	}

	return empty, refusal
}

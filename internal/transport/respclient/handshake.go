package respclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// dial connects, performs the handshake and starts the connection. o has its
// defaults. onGone, if set, is called when the last goroutine ends.
func dial(ctx context.Context, addr string, o *Options, calls *callPool, onGone func(*Conn)) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, o.stretched(o.DialTimeout))
	defer cancel()
	nc, err := o.Dialer(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := &Conn{addr: addr, o: o, nc: nc, calls: calls, onGone: onGone, rd: newReader(nc, o.MaxReply),
		wake: make(chan struct{}, 1), resume: make(chan struct{}, 1), dead: make(chan struct{}), gone: make(chan struct{})}
	// The handshake is ordinary blocking I/O; the end of ctx interrupts it.
	stop := context.AfterFunc(ctx, func() { nc.SetDeadline(time.Unix(1, 0)) })
	err = c.handshake()
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		nc.Close()
		if ctx.Err() != nil {
			err = fmt.Errorf("handshake: %w", ctx.Err())
		} else if isCutShort(err) {
			err = fmt.Errorf("%w (closed without an answer: is it the data port, and does it require TLS?)", err)
		}
		return nil, err
	}
	c.direct = newDirect(nc)
	c.start()
	return c, nil
}

// handshake introduces the connection: as a peer, if it is one, then as a client.
func (c *Conn) handshake() error {
	if c.o.Peer != nil {
		id, info, err := c.o.Peer.dialPeer(c.ask)
		if err != nil {
			return err
		}
		c.peerID, c.peer = id, info
	}
	if err := c.introduce(); err != nil {
		if (c.o.OnDenied != nil) && errors.Is(err, errs.ErrAuth) {
			c.o.OnDenied(c.addr, err)
		}
		return err
	}
	return c.selectDB()
}

var errDatabase = errors.New("cannot select database")

// selectDB enters the database of the options. Any error ends the connection: its commands would
// reach the keys of database 0.
func (c *Conn) selectDB() error {
	if c.o.DB == 0 {
		return nil
	}
	v, err := c.ask("SELECT", strconv.Itoa(c.o.DB))
	if err == nil && v.Kind == resp.Error {
		err = fmt.Errorf("%w %d: %s", errDatabase, c.o.DB, v.Str)
	}
	return err
}

func (c *Conn) introduce() error {
	if c.o.Proto == 3 {
		done, err := c.sayHello()
		if done || err != nil {
			return err
		}
	}
	return c.introduce2()
}

// sayHello switches to RESP3 with authentication and name in one command. It
// returns false if the server has no HELLO or no RESP3, and the introduction is
// still to be made.
func (c *Conn) sayHello() (bool, error) {
	args := []string{"HELLO", "3"}
	if c.o.Password != "" {
		args = append(args, "AUTH", cmp.Or(c.o.Username, "default"), c.o.Password)
	}
	if c.o.ClientName != "" {
		args = append(args, "SETNAME", c.o.ClientName)
	}
	v, err := c.ask(args...)
	if err != nil {
		return false, err
	}
	if v.Kind != resp.Error {
		return true, c.declare()
	}
	text := string(v.Str)
	switch code, _, _ := strings.Cut(text, " "); {
	case c.o.Peer != nil:
		return true, nil // proven already; the internal commands need no RESP3
	case strings.Contains(text, "requires TLS"):
	case code == "NOPROTO", code == "NOPERM", code == "ERR":
		return false, nil // an old server; AUTH tells what is wrong otherwise
	}
	return false, refusal(text)
}

// declare says what the connection can do. A server that does not know of it, or does not
// allow it, does without.
func (c *Conn) declare() error {
	var words []string
	if c.o.TryAgain {
		words = append(words, "tryagain")
	}
	if c.o.NoRules {
		words = append(words, protection.CapaNoRules)
	}
	if c.o.Fresh {
		words = append(words, "fresh")
	}
	if words == nil {
		return nil
	}
	_, err := c.ask(append([]string{"CLIENT", "CAPA"}, words...)...)
	return err
}

// introduce2 authenticates and names the connection by RESP2 commands. A server that
// lacks CLIENT SETNAME does without. PING tells whether the server takes
// commands at all: without it a refusal would hit the first call.
func (c *Conn) introduce2() error {
	if c.o.Password != "" {
		args := []string{"AUTH", c.o.Password}
		if c.o.Username != "" {
			args = []string{"AUTH", c.o.Username, c.o.Password}
		}
		if err := c.must(args...); err != nil {
			return err
		}
	}
	if c.o.ClientName != "" {
		if _, err := c.ask("CLIENT", "SETNAME", c.o.ClientName); err != nil {
			return err
		}
	}
	return c.must("PING")
}

// must asks and turns an error reply into an error. NOPERM is no refusal of the
// connection: a user may be barred from PING.
func (c *Conn) must(args ...string) error {
	v, err := c.ask(args...)
	if err != nil {
		return err
	}
	if v.Kind == resp.Error && !strings.HasPrefix(string(v.Str), "NOPERM") {
		return refusal(string(v.Str))
	}
	return nil
}

// refusal classifies an error reply to the introduction.
func refusal(text string) error {
	code, _, _ := strings.Cut(text, " ")
	switch {
	case code == "WRONGPASS", code == "NOAUTH", strings.Contains(text, "invalid password"),
		strings.Contains(text, "without any password"):
		return fmt.Errorf("%w: %s", errs.ErrAuth, text)
	}
	return errors.New("refused: " + text)
}

// ask sends one command and reads its reply, borrowed until the next ask. Only
// the handshake uses it: afterwards reader and writer own the connection.
func (c *Conn) ask(args ...string) (resp.Value, error) {
	if _, err := c.nc.Write(resp.AppendCommandStrings(nil, args...)); err != nil {
		return resp.Value{}, fmt.Errorf("%s: %w", args[0], err)
	}
	for {
		v, err := c.rd.next()
		if err != nil {
			return resp.Value{}, fmt.Errorf("%s: %w", args[0], err)
		}
		if v.Kind != resp.Push {
			return v, nil
		}
		if c.o.OnPush != nil {
			c.o.OnPush(c.addr, v)
		}
	}
}

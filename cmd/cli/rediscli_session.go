package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	maxCLIWait = 24 * time.Hour

	// cliReadSize is the least room that a read gets.
	cliReadSize = 32 << 10
)

// cliSession is the connection of redis-cli. Those of respclient will not do: they end at a refused
// login, and carry no transactions, subscriptions or MONITOR.
type cliSession struct {
	addr string
	name string // of the server, for people
	dial func(ctx context.Context, addr string) (net.Conn, error)
	wait time.Duration // for a connection, and for each answer; 0 is no limit

	follows bool // -c

	// What a new connection is given. They follow the user's own AUTH and SELECT.
	login []string
	db    int

	conn     net.Conn // nil after a fault; the next command opens another
	selected bool     // conn is in db
	parser   resp.ReplyParser
	unread   []byte

	inTransaction bool // conn is between MULTI and its end
}

// aim says where to connect, and as whom.
func (s *cliSession) aim(addr string, a config.Access, access accessFlags) error {
	s.addr = addr
	s.name = cmp.Or(access.socket, addr)

	if a.Password != "" {
		s.login = []string{"AUTH", a.Password}
		if a.User != "" {
			s.login = []string{"AUTH", a.User, a.Password}
		}
	}

	switch {
	case access.socket != "":
		s.dial = access.dialSocket
	case a.TLS:
		conf, err := cliTLS(a, access.insecure)
		if err != nil {
			return err
		}

		dialer := tls.Dialer{Config: conf}
		s.dial = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	default:
		s.dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}

	return nil
}

// open connects, and returns the reply to the login if there is one.
func (s *cliSession) open(ctx context.Context) (resp.Value, error) {
	dialing, cancel := context.WithTimeout(ctx, cmp.Or(s.wait, maxCLIWait))
	defer cancel()

	conn, err := s.dial(dialing, s.addr)
	if err != nil {
		return resp.Value{}, fmt.Errorf("%s: no connection: %w", s.name, err)
	}

	s.conn = conn
	s.selected = s.db == 0
	s.parser = resp.ReplyParser{}
	s.unread = nil
	s.inTransaction = false

	if s.login == nil {
		return resp.Value{}, nil
	}
	return s.ask(ctx, s.login, s.wait)
}

func (s *cliSession) close() {
	if s.conn != nil {
		_ = s.conn.Close() // every reply that matters has been read
		s.conn = nil
	}
}

// send sends a command, and calls show with each reply, which is borrowed until it returns.
func (s *cliSession) send(ctx context.Context, args []string, show func(resp.Value) error) error {
	name := strings.ToUpper(args[0])

	refusal, err := s.prepare(ctx, name)
	if err != nil {
		return err
	}
	if refusal.Kind == resp.Error {
		return show(refusal)
	}

	if name == "SHUTDOWN" {
		return s.shutDown(ctx, args, show)
	}

	reply, err := s.askOwner(ctx, args)
	if err != nil {
		return err
	}
	if (name == "EXEC") || (name == "DISCARD") || (name == "RESET") {
		s.inTransaction = false
	}
	if reply.Text() == "OK" {
		s.remember(name, args)
	}

	if (reply.Kind != resp.Error) && slices.Contains([]string{"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR"}, name) {
		return s.follow(ctx, reply, show)
	}
	return show(reply)
}

// prepare connects if need be, and enters the database. After an error reply, the command must not be
// sent: it would run as another user, or in another database.
func (s *cliSession) prepare(ctx context.Context, name string) (resp.Value, error) {
	isLogin := (name == "AUTH") || (name == "HELLO")

	if s.conn == nil {
		reply, err := s.open(ctx)
		if (err != nil) || ((reply.Kind == resp.Error) && !isLogin) {
			return reply, err
		}
	}

	if s.selected || isLogin || (name == "SELECT") {
		return resp.Value{}, nil
	}

	reply, err := s.ask(ctx, []string{"SELECT", strconv.Itoa(s.db)}, s.wait)
	s.selected = (err == nil) && (reply.Kind != resp.Error)
	return reply, err
}

// remember notes what a command that has succeeded means for later ones, and for the next connection.
func (s *cliSession) remember(name string, args []string) {
	switch {
	case name == "MULTI":
		s.inTransaction = true
	case name == "AUTH":
		s.login = args
	case (name == "SELECT") && (len(args) == 2):
		s.db, _ = strconv.Atoi(args[1]) // the server has accepted it
		s.selected = true
	}
}

// shutDown takes the end of the connection for success. It sets no limit, since the server may be saving.
func (s *cliSession) shutDown(ctx context.Context, args []string, show func(resp.Value) error) error {
	reply, err := s.ask(ctx, args, 0)
	if errors.Is(err, errHungUp) {
		return nil
	}
	if err != nil {
		return err
	}

	return show(reply)
}

// follow shows messages until a signal comes.
func (s *cliSession) follow(ctx context.Context, reply resp.Value, show func(resp.Value) error) (err error) {
	for err == nil {
		if err := show(reply); err != nil {
			return err
		}
		reply, err = s.ask(ctx, nil, 0)
	}

	if ctx.Err() != nil {
		return nil
	}
	return err
}

var errHungUp = errors.New("the server has closed the connection")

// ask sends a command, unless args is nil, and reads one reply. A fault closes the connection.
func (s *cliSession) ask(ctx context.Context, args []string, wait time.Duration) (resp.Value, error) {
	conn := s.conn
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // the read below reports it
	defer stop()

	reply, err := s.exchange(args, wait)
	if err == nil {
		return reply, nil
	}
	s.close()

	switch {
	case ctx.Err() != nil:
		err = errors.New("interrupted")
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("no answer within %s; the node may be loading its keys, and -t gives it longer", wait)
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		err = errHungUp
	}
	return resp.Value{}, fmt.Errorf("%s: %w", s.name, err)
}

func (s *cliSession) exchange(args []string, wait time.Duration) (resp.Value, error) {
	var deadline time.Time
	if wait > 0 {
		deadline = time.Now().Add(wait)
	}
	if err := s.conn.SetDeadline(deadline); err != nil {
		return resp.Value{}, err
	}

	if args != nil {
		if _, err := s.conn.Write(resp.AppendCommandStrings(nil, args...)); err != nil {
			return resp.Value{}, err
		}
	}

	limits := resp.ReplyLimits{MaxBytes: respclient.DefaultMaxReply}
	for {
		reply, used, err := s.parser.Next(s.unread, &limits)
		if (used > 0) || (err != nil) {
			s.unread = s.unread[used:]
			return reply, err
		}

		s.unread = slices.Grow(s.unread, cliReadSize)
		n, err := s.conn.Read(s.unread[len(s.unread):cap(s.unread)])
		s.unread = s.unread[:len(s.unread)+n]
		if (n == 0) && (err != nil) {
			return resp.Value{}, err
		}
	}
}

package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// callTimeout bounds one batch. It is longer than controlapi.Settle, which RING WINDOW OPEN takes.
	callTimeout = 30 * time.Second
	// A batch ends at this many keys or bytes.
	batchKeys  = 256
	batchBytes = 4 << 20
)

// server is anything that speaks RESP: one server, a cluster, or a proxy in front of servers.
type server struct {
	*respclient.Router
	others *routers
}

// connect learns which nodes there are. A door is not asked that: Twemproxy closes the connection
// at any command that it does not know.
func connect(ctx context.Context, o respclient.Options, door bool, addrs ...string) (server, error) {
	o.Proto, o.MaxReply, o.DialTimeout = 2, resp.MaxProtoBulk+1<<10, 5*time.Second
	open := func(db dbkey.DB) (*respclient.Router, error) {
		conn := o
		conn.DB = cmp.Or(int(db), o.DB)
		r, err := respclient.NewRouter(respclient.RouterOptions{Conn: conn, Seeds: addrs, Manual: door, Timeout: callTimeout})
		if err == nil && door {
			if err = r.Install([]respclient.Owned{{Last: ring.Slots - 1, Addr: addrs[0]}}); err != nil {
				return nil, errors.Join(err, r.Close())
			}
		}
		return r, err
	}
	r, err := open(0)
	if err != nil {
		return server{}, err
	}
	if err = r.Refresh(ctx); err != nil {
		return server{}, errors.Join(err, r.Close())
	}
	return server{r, &routers{open, map[dbkey.DB]*respclient.Router{}}}, nil
}

// ask sends a command to one node. An error reply is an error.
func (s server) ask(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	v, err := s.DoNode(ctx, addr, resp.AppendCommandStrings(nil, args...))
	if err == nil && v.Err() != nil {
		err = fmt.Errorf("%s: %s: %w", addr, args[0], v.Err())
	}
	return v, err
}

// info returns the fields of a section of a foreign server's INFO.
func (s server) info(ctx context.Context, addr, section string) (map[string]string, error) {
	v, err := s.ask(ctx, addr, "INFO", section)
	fields := map[string]string{}
	for line := range strings.Lines(v.Text()) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields, err
}

// call is a command about a key.
type call struct {
	respclient.Request
	db dbkey.DB
}

// request makes a call of a command on a name. All of ours may be repeated, offers too.
func request(name []byte, args ...[]byte) call {
	_, db, sent := Address(args)
	return call{respclient.Request{Slot: int(ring.Slot(dbkey.Key(name))), Read: true, Bytes: resp.AppendCommand(nil, sent...)}, db}
}

// pipeline sends the calls of one database after those of the other, each in their order.
func (s server) pipeline(ctx context.Context, calls []call) ([]resp.Value, error) {
	replies, places := make([]resp.Value, len(calls)), map[dbkey.DB][]int{}
	for i, c := range calls {
		places[c.db] = append(places[c.db], i)
	}
	for db, own := range places {
		to, err := s.in(ctx, db)
		if err != nil {
			return nil, err
		}
		reqs := make([]respclient.Request, len(own))
		for j, i := range own {
			reqs[j] = calls[i].Request
		}
		for j, r := range to.CallAll(ctx, reqs) {
			if r.Err != nil {
				return nil, r.Err
			}
			replies[own[j]] = r.Value
		}
	}
	return replies, nil
}

// askEach sends a command whose only argument is a key, for the key of each entry.
func (s server) askEach(ctx context.Context, name string, of []Entry) ([]resp.Value, error) {
	reqs := make([]call, len(of))
	for i, e := range of {
		reqs[i] = request(e.Key, []byte(name), e.Key)
	}
	return s.pipeline(ctx, reqs)
}

// lookUp returns what the server has now under the keys of some entries.
func (s server) lookUp(ctx context.Context, of []Entry) ([]Entry, error) {
	var reqs []call
	for _, e := range of {
		cmds := ReadCommands(e.Key)
		if e.Type != "" {
			cmds = DumpCommands(e.Key)
		}
		for _, args := range cmds {
			reqs = append(reqs, request(e.Key, args...))
		}
	}
	began, found := time.Now(), make([]Entry, len(of))
	replies, err := s.pipeline(ctx, reqs)
	for i := 0; err == nil && i < len(of); i++ {
		parse := ParseEntry
		if of[i].Type != "" {
			parse = ParseDump
		}
		found[i], err = parse(of[i].Key, began, replies[3*i:])
	}
	return found, err
}

// batch collects entries, and passes them on when it is full.
type batch struct {
	send    func([]Entry) error
	entries []Entry
	bytes   int
}

func (b *batch) add(e Entry, size int) error {
	b.entries, b.bytes = append(b.entries, e), b.bytes+len(e.Key)+size
	if len(b.entries) < batchKeys && b.bytes < batchBytes {
		return nil
	}
	return b.flush()
}

func (b *batch) flush() error {
	entries := b.entries
	b.entries, b.bytes = nil, 0
	if len(entries) == 0 {
		return nil
	}
	return b.send(entries)
}

func yieldAll(entries []Entry, yield func(Entry) error) error {
	for _, e := range entries {
		if err := yield(e); err != nil {
			return err
		}
	}
	return nil
}

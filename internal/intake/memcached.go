package intake

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/memcache"
)

// Memcached is one memcached server, 1.4.31 or later.
type Memcached struct {
	// IgnoreFlags copies values whose client flags are not 0. Clients use those to mark values as
	// compressed or serialized, and RESP has no place for them.
	IgnoreFlags bool
	// KeepFlags stores them as the proxy does for memcached's clients.
	KeepFlags bool

	addr  string
	conn  net.Conn
	in    *bufio.Reader
	ahead int64 // the most ms by which its clock is ahead of ours
}

// OpenMemcached connects to a server; dial may be nil.
func OpenMemcached(ctx context.Context, dial link.Dialer, addr string) (_ *Memcached, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	m := &Memcached{addr: addr}
	if dial == nil {
		m.conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
	} else {
		m.conn, err = dial(ctx, addr)
	}
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { m.conn.Close() })()
	m.in = bufio.NewReaderSize(m.conn, 64<<10)
	began := time.Now()
	err = m.ask("stats", "STAT ", func(line string) error {
		var seconds int64
		if _, err := fmt.Sscanf(line, "STAT time %d", &seconds); err == nil {
			m.ahead = (seconds+1)*1000 - began.UnixMilli()
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s does not answer as a memcached server does: %w", addr, err), m.Close())
	}
	return m, nil
}

func (m *Memcached) String() string { return m.addr }

// Close closes the connection.
func (m *Memcached) Close() error { return m.conn.Close() }

// ask sends a command and passes each line of the reply to fn. All lines but END have the prefix.
func (m *Memcached) ask(command, prefix string, fn func(line string) error) error {
	_ = m.conn.SetDeadline(time.Now().Add(callTimeout))
	_, err := io.WriteString(m.conn, command+"\r\n")
	for err == nil {
		var raw []byte
		_ = m.conn.SetDeadline(time.Now().Add(callTimeout))
		raw, err = m.in.ReadSlice('\n')
		switch line := strings.TrimRight(string(raw), "\r\n"); {
		case err != nil || line == "END":
			return err
		case !strings.HasPrefix(line, prefix):
			return fmt.Errorf("%w: the answer to %.30q is %.100q", errs.ErrProtocol, command, line)
		default:
			err = fn(line)
		}
	}
	return err
}

// Read implements Source. The list of keys goes to a temporary file first, because memcached's
// crawler frees no expired items while it waits for a slow reader.
func (m *Memcached) Read(ctx context.Context, maxValue int, yield func(Entry) error) error {
	defer context.AfterFunc(ctx, func() { m.conn.Close() })()
	list, err := os.CreateTemp("", "ringcache-metadump")
	if err != nil {
		return err
	}
	defer os.Remove(list.Name())
	defer list.Close()
	w := bufio.NewWriter(list)
	keep := func(line string) error { _, err := w.WriteString(line + "\n"); return err }
	// "hash" also finds the items that move in their queues meanwhile; old servers lack it.
	if err = m.ask("lru_crawler metadump hash", "key=", keep); errors.Is(err, errs.ErrProtocol) {
		err = m.ask("lru_crawler metadump all", "key=", keep)
	}
	if err = cmp.Or(err, w.Flush()); err == nil {
		err = m.readList(ctx, io.NewSectionReader(list, 0, 1<<62), maxValue, yield)
	}
	return cmp.Or(ctx.Err(), err)
}

func (m *Memcached) readList(ctx context.Context, list io.Reader, maxValue int, yield func(Entry) error) error {
	var pace backoff
	versions := map[string]string{}
	values := batch{send: func(entries []Entry) error {
		defer clear(versions)
		began := time.Now()
		if err := m.fill(entries, versions, maxValue); err != nil {
			return err
		}
		pace.after(ctx, time.Since(began))
		return yieldAll(entries, yield)
	}}
	lines := bufio.NewScanner(list)
	for lines.Scan() {
		fields, _ := url.ParseQuery(strings.ReplaceAll(lines.Text(), " ", "&"))
		size, _ := strconv.Atoi(fields.Get("size"))
		expiry, err := strconv.ParseInt(fields.Get("exp"), 10, 48)
		e := Entry{Key: []byte(fields.Get("key")), Skip: Gone}
		if expiry != -1 {
			e.Deadline = max(expiry*1000-m.ahead, 1)
		}
		switch {
		case err != nil || len(e.Key) == 0:
			err = fmt.Errorf("%w: the metadump has the line %.100q", errs.ErrProtocol, lines.Text())
		case bytes.ContainsAny(e.Key, " \r\n\x00") || len(e.Key) > 250:
			err = yield(Entry{Key: e.Key, Skip: "binary key"})
		default:
			versions[string(e.Key)] = fields.Get("cas")
			err = values.add(e, size)
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(lines.Err(), values.flush())
}

// fill reads the values of entries. A deadline belongs to the version that the list has.
func (m *Memcached) fill(entries []Entry, versions map[string]string, maxValue int) error {
	words, asked := []string{"gets"}, map[string]*Entry{}
	for i := range entries {
		key := string(entries[i].Key)
		words, asked[key] = append(words, key), &entries[i]
	}
	return m.ask(strings.Join(words, " "), "VALUE ", func(line string) error {
		f := append(strings.Split(line, " "), "", "", "")
		e, flags, version := asked[f[1]], f[2], f[4]
		size, err := strconv.ParseUint(f[3], 10, 30)
		switch {
		case err != nil || e == nil:
			return fmt.Errorf("%w: the answer to gets is %.100q", errs.ErrProtocol, line)
		case int(size) > maxValue:
			e.Skip = TooLarge
		case flags != "0" && !m.IgnoreFlags && !m.KeepFlags:
			e.Skip = "client flags"
		case version != versions[f[1]]:
			e.Skip = "changed meanwhile"
		default:
			e.Skip, e.Value = "", make([]byte, size, size+2)
			_, err = io.ReadFull(m.in, e.Value[:size+2])
			if bits, _ := strconv.ParseUint(flags, 10, 32); m.KeepFlags {
				e.Value = memcache.Stored(e.Value, uint32(bits))
			}
			return err
		}
		_, err = m.in.Discard(int(size) + 2)
		return err
	})
}

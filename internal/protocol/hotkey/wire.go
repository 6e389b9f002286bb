package hotkey

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The protocol between clients and nodes, which docs/internals/hot-key-protocol.md describes. Readers ignore
// elements beyond those that they know.

const (
	// ReportLife is how long a report counts. Clients send one every Window.
	ReportLife = 2500 * time.Millisecond
	// MaxCopyAge is the greatest age at which a node answers from a copy.
	MaxCopyAge = 800 * time.Millisecond
	// MaxAge bounds the age that a rule or a program can allow the answers for a hot key.
	MaxAge = 5 * time.Second

	// A connection that has declared CLIENT CAPA fresh gets no value from a proxy's near cache, except
	// for a GET in one of these spellings. Every other server takes them for GET, so they are safe to
	// send through any mix of releases, and need no permission of their own.
	GetAny   = "gEt" // any hot key may lag
	GetRuled = "geT" // only one whose notice is Ruled

	ruledWord = "ruled"
	maxSource = 128     // bytes
	maxRate   = 1 << 40 // so that sums cannot overflow
	pushName  = "hotkey"
)

// Report is what a client tells a node once a second.
type Report struct {
	// Source names the foreign cache that the keys are in, for which the node is the aggregator.
	// It is empty for the node's own keys.
	Source string
	// Keys holds at most MaxKeys. An aggregator is told all accesses; an owner only the reads that
	// it has not seen, with their bytes.
	Keys []Count
}

// Append appends HOTKEYS REPORT source [key reads writes bytes ...].
func (r Report) Append(dst []byte) []byte {
	args := []string{"HOTKEYS", "REPORT", r.Source}
	for _, c := range r.Keys[:min(len(r.Keys), MaxKeys)] {
		args = append(args, c.Key, strconv.FormatInt(c.Reads, 10), strconv.FormatInt(c.Writes, 10), strconv.FormatInt(c.Bytes, 10))
	}
	return resp.AppendCommandStrings(dst, args...)
}

// ParseReport reads the arguments after HOTKEYS REPORT. It leaves out keys longer than MaxKeyLen.
func ParseReport(args [][]byte) (Report, error) {
	switch {
	case len(args)%4 != 1:
		return Report{}, errors.New("a report is a source, and then for each key its name, reads, writes and bytes per second")
	case len(args)/4 > MaxKeys:
		return Report{}, fmt.Errorf("the report has %d keys, limit %d; send the hottest", len(args)/4, MaxKeys)
	case len(args[0]) > maxSource || strings.ContainsFunc(string(args[0]), invisible):
		return Report{}, fmt.Errorf("the name of a source must be printable and at most %d bytes long", maxSource)
	}
	r := Report{Source: string(args[0])}
	for args = args[1:]; len(args) > 0; args = args[4:] {
		var n [3]int64
		for i := range n {
			var ok bool
			if n[i], ok = resp.ParseInt(args[i+1]); !ok || n[i] < 0 || n[i] > maxRate {
				return Report{}, fmt.Errorf("the rate %.32q is not a whole number from 0 to %d", args[i+1], int64(maxRate))
			}
		}
		if len(args[0]) <= MaxKeyLen {
			r.Keys = append(r.Keys, Count{Key: string(args[0]), Rates: Rates{n[0], n[1], n[2]}})
		}
	}
	return r, nil
}

// Notice tells clients how to treat a key.
type Notice struct {
	Key    string
	Level  Level // None ends the treatment
	Spread int   // at level Copied, over how many nodes or variants to spread the reads
	// Ruled says that a rule which somebody wrote covers the key, and not just the default. Only then
	// may the level make a plain read lag without the program's consent.
	Ruled bool
	// Age is how old that rule lets answers be, whatever others write meanwhile; 0 if it does not say.
	Age time.Duration
}

// WriteNotices appends the reply to a report.
func WriteNotices(w *resp.Writer, notices []Notice) {
	w.Array(len(notices))
	for _, n := range notices {
		w.Array(n.elements())
		n.write(w)
	}
}

// Push returns the notice as a RESP3 push.
func (n Notice) Push() []byte {
	w := resp.Writer{Proto: 3}
	w.Push(1 + n.elements())
	w.BulkString(pushName)
	n.write(&w)
	return w.Buf
}

func (n Notice) elements() int {
	if n.Ruled && n.Age > 0 {
		return 5
	}
	if n.Ruled {
		return 4
	}
	return 3
}

func (n Notice) write(w *resp.Writer) {
	w.BulkString(n.Key)
	w.BulkString(n.Level.String())
	w.Int(int64(n.Spread))
	if n.Ruled {
		w.BulkString(ruledWord)
	}
	if n.Ruled && n.Age > 0 {
		w.Int(n.Age.Milliseconds())
	}
}

// ParseNotices reads the reply to a report: all keys that have a level.
func ParseNotices(v resp.Value) ([]Notice, error) {
	var notices []Notice
	for _, e := range v.Elems {
		if len(e.Elems) < 3 {
			return nil, fmt.Errorf("%w: a notice of a hot key has %d elements", errs.ErrProtocol, len(e.Elems))
		}
		notices = append(notices, noticeOf(e.Elems))
	}
	return notices, v.Err()
}

// ParsePush reads a push, and reports whether it is a notice.
func ParsePush(v resp.Value) (Notice, bool) {
	if len(v.Elems) < 4 || string(v.Elems[0].Str) != pushName {
		return Notice{}, false
	}
	return noticeOf(v.Elems[1:]), true
}

func noticeOf(e []resp.Value) Notice {
	level, _ := parseLevel(e[1].Text()) // an unknown one is None
	n := Notice{Key: string(e[0].Str), Level: level, Spread: int(min(max(e[2].Int, 0), MaxSpread)),
		Ruled: len(e) > 3 && string(e[3].Str) == ruledWord}
	if n.Ruled && len(e) > 4 {
		n.Age = time.Duration(min(max(e[4].Int, 0), MaxAge.Milliseconds())) * time.Millisecond
	}
	return n
}

// Copy is the reply to HOTKEYS COPY key.
type Copy struct {
	Value []byte
	Found bool
	TTL   time.Duration // 0: none
	// Age says that the value reflects every write acknowledged this long before the request
	// was sent.
	Age time.Duration
}

// Write appends the reply.
func (c Copy) Write(w *resp.Writer) {
	w.Array(3)
	if c.Found {
		w.Bulk(c.Value)
	} else {
		w.Null()
	}
	w.Int(c.TTL.Milliseconds())
	w.Int((c.Age + time.Millisecond - 1).Milliseconds())
}

// ParseCopy reads the reply. Value shares the bytes of v.
func ParseCopy(v resp.Value) (Copy, error) {
	if err := v.Err(); err != nil {
		return Copy{}, err
	}
	if len(v.Elems) < 3 {
		return Copy{}, fmt.Errorf("%w: a copy has %d elements", errs.ErrProtocol, len(v.Elems))
	}
	e := v.Elems
	return Copy{e[0].Str, !e[0].IsNull(), time.Duration(e[1].Int) * time.Millisecond, time.Duration(e[2].Int) * time.Millisecond}, nil
}

func invisible(r rune) bool { return !strconv.IsPrint(r) }

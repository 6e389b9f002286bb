package latency

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// What a log keeps of one command at most, as Redis does.
const (
	maxArgs  = 32
	maxBytes = 128
)

// Entry is a command that stood out.
type Entry struct {
	ID      int64 // 0, 1, 2 ... since the start
	At      time.Time
	Value   int64 // microseconds or bytes
	Args    []string
	DB      dbkey.DB // that its client had selected
	Command *command.Command
	Sent    int    // how many arguments it had
	Client  string // its address
	Name    string // what it calls itself
}

// Arguments returns Args without the remarks behind them, or nil if some were left out.
func (e *Entry) Arguments() (args [][]byte) {
	if e.Sent > maxArgs {
		return nil
	}

	for _, arg := range e.Args[:e.Sent] {
		args = append(args, []byte(arg))
	}
	return args
}

// Log keeps the latest commands whose value reached a threshold. The zero value
// keeps none.
type Log struct {
	// threshold is the least value that is kept; -1: none is.
	threshold atomic.Int64

	mu      sync.Mutex
	next    int64
	most    int
	entries []Entry // oldest first
}

// SetThreshold sets the least value that is kept, -1 for none.
func (l *Log) SetThreshold(v int64) { l.threshold.Store(v) }

// Threshold is the least value that is kept.
func (l *Log) Threshold() int64 { return l.threshold.Load() }

// Wants tells whether a value is kept.
func (l *Log) Wants(v int64) bool {
	t := l.threshold.Load()
	return t >= 0 && v >= t
}

// SetMax bounds the entries. Those beyond are forgotten, the oldest first.
func (l *Log) SetMax(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries, l.most = slices.Clone(l.entries[max(0, len(l.entries)-n):]), n
}

// Max is the bound of the entries.
func (l *Log) Max() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.most
}

// Add keeps an entry; its ID is filled in. Args should come from Trim.
func (l *Log) Add(e Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.ID = l.next
	l.next++
	l.entries = append(l.entries, e)
	if len(l.entries) > l.most {
		l.entries[0] = Entry{} // frees its arguments
		l.entries = l.entries[1:]
	}
}

// Latest gives up to n entries, the latest first; n below 0 asks for all.
func (l *Log) Latest(n int) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < 0 || n > len(l.entries) {
		n = len(l.entries)
	}
	out := slices.Clone(l.entries[len(l.entries)-n:])
	slices.Reverse(out)
	return out
}

// Len counts the entries.
func (l *Log) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// Reset forgets the entries; IDs go on.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// Trim copies the arguments of a command as a log keeps them: 32 of up to 128
// bytes, and how much there was beyond. hidden tells which to replace.
func Trim(args [][]byte, hidden func(i int) bool) []string {
	out := make([]string, 0, min(len(args), maxArgs))
	for i, a := range args {
		switch {
		case i == maxArgs-1 && len(args) > maxArgs:
			return append(out, "... ("+strconv.Itoa(len(args)-maxArgs+1)+" more arguments)")
		case hidden != nil && hidden(i):
			out = append(out, "(redacted)")
		case len(a) > maxBytes:
			out = append(out, string(a[:maxBytes])+"... ("+strconv.Itoa(len(a)-maxBytes)+" more bytes)")
		default:
			out = append(out, string(a))
		}
	}
	return out
}

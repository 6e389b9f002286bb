// Package logqueue owns the queue between a server and its log, so that a full pipe or a hung disk stops nothing.
//
// It never formats a line. All methods may be called from any goroutine. A Writer has one of its own while lines wait.
package logqueue

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	// maxBytes bounds the lines that wait.
	maxBytes = 1 << 20
	// patience is how long Write waits for its line. So a log that works has every line even if the process crashes next.
	patience = 50 * time.Millisecond
)

// Writer passes lines on in their order, and drops those for which it has no room.
type Writer struct {
	out io.Writer

	mu      sync.Mutex
	lines   []line // the first is being written
	bytes   int
	behind  bool // a Write has given up; none waits until the queue is empty
	dropped uint64
	untold  uint64       // of dropped
	log     *slog.Logger // that is told of them, or nil
}

type line struct {
	text    []byte
	written chan struct{}
}

// New returns a Writer to out.
func New(out io.Writer) *Writer { return &Writer{out: out} }

// Unwrap returns what w writes to.
func (w *Writer) Unwrap() io.Writer { return w.out }

// Write takes one line. It never fails.
func (w *Writer) Write(text []byte) (int, error) {
	if written := w.add(text); written != nil && !within(patience, written) {
		w.mu.Lock()
		w.behind = len(w.lines) > 0
		w.mu.Unlock()
	}

	return len(text), nil
}

// add returns what to wait for, or nil.
func (w *Writer) add(text []byte) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.bytes >= maxBytes {
		w.dropped++
		w.untold++
		return nil
	}

	l := line{bytes.Clone(text), make(chan struct{})}
	w.lines = append(w.lines, l)
	w.bytes += len(text)
	if len(w.lines) == 1 {
		go w.drain(l) // ends when the queue is empty; nobody can wait for that, since out may block for good
	}

	if w.behind {
		return nil
	}
	return l.written
}

func (w *Writer) drain(first line) {
	for l := first; l.written != nil; {
		_, err := w.out.Write(l.text)
		l = w.next(err)
	}

	w.mu.Lock()
	log := w.log
	untold := w.untold
	w.untold = 0
	w.mu.Unlock()

	if untold > 0 && log != nil {
		log.Error("the log was blocked, and lines were dropped", "lines", untold)
	}
}

// next ends the first line, and returns the following one or the zero line.
func (w *Writer) next(err error) line {
	w.mu.Lock()
	defer w.mu.Unlock()

	if err != nil {
		w.dropped++
	}
	close(w.lines[0].written)
	w.bytes -= len(w.lines[0].text)
	w.lines[0] = line{}
	w.lines = w.lines[1:]

	if len(w.lines) == 0 {
		w.behind = false
		return line{}
	}
	return w.lines[0]
}

// Flush gives the lines that wait a last chance before the process ends. w may be nil.
func (w *Writer) Flush(limit time.Duration) {
	if w == nil {
		return
	}

	var last line
	w.mu.Lock()
	if len(w.lines) > 0 {
		last = w.lines[len(w.lines)-1]
	}
	w.mu.Unlock()

	if last.written != nil {
		within(limit, last.written)
	}
}

func within(limit time.Duration, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// Dropped counts the lines that found no room or could not be written. w may be nil.
func (w *Writer) Dropped() uint64 {
	if w == nil {
		return 0
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	return w.dropped
}

type handler struct {
	slog.Handler
	queue *Writer
}

// Logger returns the logger for a handler that writes to w. It is told of dropped lines once the log flows again.
func (w *Writer) Logger(h slog.Handler) *slog.Logger {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.log = slog.New(handler{h, w})
	return w.log
}

// Of returns the Writer whose Logger made log, or nil.
func Of(log *slog.Logger) *Writer {
	if log == nil {
		return nil
	}

	h, _ := log.Handler().(handler)
	return h.queue
}

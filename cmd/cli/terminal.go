package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/lib/logqueue"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

// textOnly is what all commands print to. Names, keys and errors come from clients and servers, so
// it lets nothing through that a terminal would obey.
type textOnly struct {
	w      io.Writer
	access *diagnose.Access // for the commands that are suggested here; may be nil
}

// Write takes whole characters, as fmt and encoding/json write them.
func (t textOnly) Write(b []byte) (int, error) {
	if _, err := io.WriteString(t.w, harmless(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// harmless writes control characters as codes, except tabs and line feeds, and replaces invalid
// bytes. The codes are those of JSON, so JSON keeps its meaning.
func harmless(text string) string {
	obeyed := func(r rune) bool {
		return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
	}
	if utf8.ValidString(text) && !strings.ContainsFunc(text, obeyed) {
		return text
	}
	var out strings.Builder
	for _, r := range text {
		if obeyed(r) {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

// steer sends w one of this program's own sequences, which move the cursor or erase.
func steer(w io.Writer, sequence string) { fmt.Fprint(unfiltered(w), sequence) }

func unfiltered(w io.Writer) io.Writer {
	if queue, ok := w.(*logqueue.Writer); ok {
		w = queue.Unwrap()
	}
	if t, ok := w.(textOnly); ok {
		return t.w
	}
	return w
}

// eraseLine returns to the start of an empty line.
const eraseLine = "\r\x1b[K"

// isTerminal tells whether w is a character device.
func isTerminal(w io.Writer) bool {
	f, ok := unfiltered(w).(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

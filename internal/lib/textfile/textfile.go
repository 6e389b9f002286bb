// Package textfile owns the reading of text that people save, and the replacing of a file in one step.
// A program's own files are read with os.ReadFile. It never interprets the text and keeps no state.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxBytes is far above any text that people edit. It stops the reading of a device or dump
// that was named by mistake.
const maxBytes = 64 << 20

// Read returns the decoded content of a file.
func Read(name string) ([]byte, error) { return ReadUpTo(name, maxBytes) }

// ReadUpTo is Read for a file of at most limit bytes.
func ReadUpTo(name string, limit int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if len(text) > limit {
		return nil, &os.PathError{Op: "read", Path: name, Err: fmt.Errorf("the file has more than %d bytes", limit)}
	}
	return Decode(text), err
}

// Decode returns text as NewReader gives it, with LF in place of CRLF.
func Decode(text []byte) []byte {
	text, _ = io.ReadAll(NewReader(bytes.NewReader(text))) // what is invalid is replaced, so nothing fails

	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
}

// NewReader turns text that begins with a byte order mark into UTF-8 without one, and leaves other bytes alone.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

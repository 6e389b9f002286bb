package workload

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/ringcache/ringcache/internal/lib/textfile"
)

// A file's name says little: browsers unpack downloads, and any file may be called web-something.
// So compression, and whether a trace is text, are read from its first bytes.

const (
	traceBuffer = 256 << 10
	sampleBytes = 4096
)

// content is the inside of a trace file.
type content struct {
	io.Reader        // decompressed and, if it is text, in UTF-8
	sample    string // the beginning of a text; "" for binary content
	close     func()
}

func openContent(file io.Reader) (c content, err error) {
	c.close = func() {}
	packed := bufio.NewReaderSize(file, traceBuffer)
	var unpacked io.Reader = packed
	switch magic, _ := packed.Peek(6); { // an error shows again at the next read
	case bytes.HasPrefix(magic, []byte("\x1f\x8b\x08")):
		unpacked, err = gzip.NewReader(packed)
	case bytes.HasPrefix(magic, []byte("\xfd7zXZ\x00")):
		unpacked, err = xz.NewReader(packed)
	case bytes.HasPrefix(magic, []byte("\x28\xb5\x2f\xfd")):
		var z *zstd.Decoder
		if z, err = zstd.NewReader(packed, zstd.WithDecoderConcurrency(1)); err == nil {
			unpacked, c.close = z, z.Close
		}
	case bytes.HasPrefix(magic, []byte("PK\x03\x04")), bytes.HasPrefix(magic, []byte("BZh")):
		err = errors.New("it is a zip or bzip2 file; unpack it first (gzip, xz and zstd are read as they are)")
	}
	if err != nil {
		return c, err
	}
	r := bufio.NewReaderSize(unpacked, traceBuffer)
	head, err := r.Peek(sampleBytes)
	switch {
	case err != nil && err != io.EOF:
		return c, err
	case len(head) == 0:
		return c, errors.New("it is empty")
	case len(head) > 262 && string(head[257:262]) == "ustar":
		return c, errors.New("it is a tar archive; unpack it first")
	}
	c.Reader = r
	if sample := string(textfile.Decode(head)); !strings.ContainsFunc(sample, isBinary) {
		c.Reader = textfile.NewReader(r)
		c.sample = sample
	}
	return c, nil
}

// isBinary reports whether c is a control character that no text has, but every list of binary keys.
func isBinary(c rune) bool { return c < '\t' }

// fieldsOf returns the fields of a line, without the quotes and empty columns of spreadsheets; none
// for a comment or an end mark.
func fieldsOf(line string) []string {
	fields := strings.Fields(strings.TrimRight(line, ",; \t\x1a"))
	if len(fields) == 0 || fields[0] == "*" || fields[0] == "#" { // "*" ends some LIRS traces
		return nil
	}
	for i := range fields {
		fields[i] = strings.Trim(fields[i], `"`)
	}
	return fields
}

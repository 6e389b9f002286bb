package workload

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Access is one request of a trace: an object number and its size in bytes, 0
// where the trace records none.
type Access struct {
	Key  uint64
	Size uint32
	Name string // of the key, if the trace has names; Key is then its hash
}

// Trace yields accesses in order, from the start each time it is used. An error ends it.
type Trace = iter.Seq2[Access, error]

// Formats lists the trace formats that OpenTrace reads.
func Formats() []string { return []string{"arc", "int64be", "int32be", "ids", "oracle", "keys"} }

// maxExpand bounds the block count of one line of the arc format.
const maxExpand = 1 << 20

// OpenTrace reads a trace file. Gzip, xz and zstd are decompressed while it is
// read. Format is one of Formats or "auto", which tells the text formats by the
// first line and the binary ones by the file's name:
//
//   - arc: text lines "start count ignored number", the blocks start to
//     start+count-1 in order (Megiddo and Modha, ARC, FAST 2003)
//   - int64be, int32be: big-endian keys (Caffeine's Corda, cache2k's web traces)
//   - ids: one decimal number per line (Jiang and Zhang, LIRS, SIGMETRICS 2002)
//   - oracle: libCacheSim's oracleGeneral, 24-byte little-endian records
//   - keys: one key per line, and perhaps the size of its value; never guessed, since any text would pass
func OpenTrace(path, format string) Trace {
	return func(yield func(Access, error) bool) {
		if err := readTrace(path, format, func(a Access) bool { return yield(a, nil) }); err != nil {
			yield(Access{}, fmt.Errorf("trace %s: %w", path, err))
		}
	}
}

func readTrace(path, format string, yield func(Access) bool) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("%w; check --trace", errors.Unwrap(err))
	}
	defer f.Close()
	if format != "" && format != "auto" && !slices.Contains(Formats(), format) {
		return fmt.Errorf("format %q is unknown; use one of %s", format, strings.Join(Formats(), ", "))
	}
	r, err := openContent(f)
	defer r.close()
	if err != nil {
		return err
	}
	guessed := format == "" || format == "auto"
	if guessed {
		if format, err = guessFormat(path, r.sample); err != nil {
			return err
		}
	}
	switch isText := format == "arc" || format == "ids" || format == "keys"; {
	case isText && r.sample == "":
		return fmt.Errorf("it is not text, as the format %s is; give another --format", format)
	case !isText && strings.ContainsAny(r.sample, "\r\n"):
		return fmt.Errorf("it is text, but the format %s is binary; leave --format out, or give ids, keys or arc", format)
	}
	switch format {
	case "arc", "ids":
		return readLines(r, format == "arc", guessed, yield)
	case "keys":
		return readKeys(r, yield)
	case "int64be":
		return readRecords(r, 8, func(b []byte) bool { return yield(Access{Key: binary.BigEndian.Uint64(b)}) })
	case "int32be":
		return readRecords(r, 4, func(b []byte) bool { return yield(Access{Key: uint64(binary.BigEndian.Uint32(b))}) })
	default:
		return readRecords(r, 24, func(b []byte) bool {
			return yield(Access{Key: binary.LittleEndian.Uint64(b[4:]), Size: binary.LittleEndian.Uint32(b[12:])})
		})
	}
}

// guessFormat tells text by its first line, and binary content, whose sample is "", by the names of
// the public traces.
func guessFormat(path, sample string) (string, error) {
	name := strings.ToLower(filepath.Base(path))
	switch {
	case sample != "":
		return guessTextFormat(name, sample)
	case strings.Contains(name, "oraclegeneral"):
		return "oracle", nil
	case strings.Contains(name, "corda"):
		return "int64be", nil
	case strings.HasPrefix(name, "web") || strings.HasPrefix(name, "orm"):
		return "int32be", nil
	}
	return "", fmt.Errorf("it is binary, and its name does not tell the format; give --format, one of %s", strings.Join(Formats(), ", "))
}

func guessTextFormat(name, sample string) (string, error) {
	namedArc := strings.HasPrefix(name, "oltp") || strings.Contains(name, ".lis")
	for line := range strings.FieldsFuncSeq(sample, func(c rune) bool { return c == '\r' || c == '\n' }) {
		switch n := len(fieldsOf(line)); {
		case n == 1:
			return "ids", nil
		case n > 1 && namedArc:
			return "arc", nil
		case n > 1: // time and key would pass for either format
			return "", fmt.Errorf("the line %.60q has %d columns; give --format ids if the first is the key, --format keys for a name and a size, or --format arc for \"start count ignored number\"", line, n)
		}
	}
	return "ids", nil
}

// readRecords reads records of a fixed width.
func readRecords(r io.Reader, width int, yield func([]byte) bool) error {
	record := make([]byte, width)
	for n := 1; ; n++ {
		_, err := io.ReadFull(r, record)
		if err != nil && err != io.EOF {
			return fmt.Errorf("record %d is cut short (records have %d bytes): %w", n, width, err)
		}
		if err == io.EOF || !yield(record) {
			return nil
		}
	}
}

// readLines reads one request per line or, in the arc format, one run of blocks. With a guessed
// format it ignores no column of ids.
func readLines(r io.Reader, arc, guessed bool, yield func(Access) bool) error {
	s, line := bufio.NewScanner(r), 1
	for ; s.Scan(); line++ {
		fields := fieldsOf(s.Text())
		if len(fields) == 0 {
			continue
		}
		key, err := strconv.ParseUint(fields[0], 10, 64)
		if err != nil {
			return fmt.Errorf("line %d: %.60q is not a number; keys are whole numbers in plain digits, and a heading needs \"# \" before it; "+
				"for keys with names, give --format keys", line, fields[0])
		}
		if guessed && !arc && len(fields) > 1 {
			return fmt.Errorf("line %d has %d columns, the first line one; give --format ids if the first column is the key", line, len(fields))
		}
		count := uint64(1)
		if arc {
			if len(fields) < 2 {
				return fmt.Errorf(`line %d: want "start count ignored number"`, line)
			}
			if count, err = strconv.ParseUint(fields[1], 10, 64); err != nil || count > maxExpand {
				return fmt.Errorf("line %d: block count %q is not a number up to %d", line, fields[1], maxExpand)
			}
		}
		for i := range count {
			if !yield(Access{Key: key + i}) {
				return nil
			}
		}
	}
	if err := s.Err(); err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return nil
}

// CountTrace returns the number of requests and of distinct objects in a trace.
func CountTrace(trace Trace) (requests, objects int64, err error) {
	seen := map[uint64]struct{}{}
	for a, err := range trace {
		if err != nil {
			return 0, 0, err
		}
		requests++
		seen[a.Key] = struct{}{}
	}
	return requests, int64(len(seen)), nil
}

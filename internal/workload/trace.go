package workload

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ulikunitz/xz"
)

// Access is one request of a trace: an object number and its size in bytes, 0
// where the trace records none.
type Access struct {
	Key  uint64
	Size uint32
}

// Trace yields accesses in order, from the start each time it is used. An error ends it.
type Trace = iter.Seq2[Access, error]

// Formats lists the trace formats that OpenTrace reads.
func Formats() []string { return []string{"arc", "int64be", "int32be", "ids", "oracle"} }

// maxExpand bounds the block count of one line of the arc format.
const maxExpand = 1 << 20

// OpenTrace reads a trace file. A name that ends in .gz or .xz is decompressed
// while it is read. Format is one of Formats or "auto", which decides by the
// file's name:
//
//   - arc: text lines "start count ignored number", the blocks start to
//     start+count-1 in order (Megiddo and Modha, ARC, FAST 2003)
//   - int64be, int32be: big-endian keys (Caffeine's Corda, cache2k's web traces)
//   - ids: one decimal number per line (Jiang and Zhang, LIRS, SIGMETRICS 2002)
//   - oracle: libCacheSim's oracleGeneral, 24-byte little-endian records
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
	if format == "" || format == "auto" {
		format = guessFormat(path)
	}
	var r io.Reader = bufio.NewReaderSize(f, 256<<10)
	switch filepath.Ext(path) {
	case ".gz":
		r, err = gzip.NewReader(r)
	case ".xz":
		r, err = xz.NewReader(r)
	}
	if err != nil {
		return err
	}
	r = bufio.NewReaderSize(r, 256<<10)
	switch format {
	case "arc", "ids":
		return readLines(r, format == "arc", yield)
	case "int64be":
		return readRecords(r, 8, func(b []byte) bool { return yield(Access{Key: binary.BigEndian.Uint64(b)}) })
	case "int32be":
		return readRecords(r, 4, func(b []byte) bool { return yield(Access{Key: uint64(binary.BigEndian.Uint32(b))}) })
	case "oracle":
		return readRecords(r, 24, func(b []byte) bool {
			return yield(Access{Key: binary.LittleEndian.Uint64(b[4:]), Size: binary.LittleEndian.Uint32(b[12:])})
		})
	case "":
		return fmt.Errorf("its name does not tell the format; give --format, one of %s", strings.Join(Formats(), ", "))
	}
	return fmt.Errorf("format %q is unknown; use one of %s", format, strings.Join(Formats(), ", "))
}

func guessFormat(path string) string {
	name := strings.ToLower(filepath.Base(path))
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".xz")
	switch {
	case strings.Contains(name, "oraclegeneral"):
		return "oracle"
	case strings.Contains(name, "corda"):
		return "int64be"
	case strings.HasPrefix(name, "web") || strings.HasPrefix(name, "orm"):
		return "int32be"
	case strings.HasPrefix(name, "oltp") || strings.HasSuffix(name, ".lis"):
		return "arc"
	}
	for _, p := range []string{"gli", "loop", "multi", "cs", "cpp", "2_pools", "sprite", "ps"} {
		if strings.HasPrefix(name, p) {
			return "ids"
		}
	}
	return ""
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

// readLines reads one request per line or, in the arc format, one run of blocks.
func readLines(r io.Reader, arc bool, yield func(Access) bool) error {
	s, line := bufio.NewScanner(r), 1
	for ; s.Scan(); line++ {
		fields := strings.Fields(strings.TrimPrefix(s.Text(), "\ufeff"))
		if len(fields) == 0 || fields[0] == "*" { // "*" ends some LIRS traces
			continue
		}
		key, err := strconv.ParseUint(fields[0], 10, 64)
		if err != nil {
			return fmt.Errorf("line %d: %q is not a number", line, fields[0])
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

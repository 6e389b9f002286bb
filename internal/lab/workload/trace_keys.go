package workload

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// maxTraceKey bounds a key of the format keys, in bytes.
const maxTraceKey = 1024

// readKeys reads one request per line: a key as the application spells it, and perhaps the size of its value.
func readKeys(r io.Reader, yield func(Access) bool) error {
	s := bufio.NewScanner(r)

	line := 1
	for ; s.Scan(); line++ {
		fields := fieldsOf(s.Text())
		if len(fields) == 0 {
			continue
		}

		a, err := keyAccess(fields)
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		if !yield(a) {
			return nil
		}
	}

	if err := s.Err(); err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}

	return nil
}

func keyAccess(fields []string) (Access, error) {
	name := fields[0]
	if name == "" || len(name) > maxTraceKey {
		return Access{}, fmt.Errorf("the key has %d bytes, must be 1 to %d", len(name), maxTraceKey)
	}

	a := Access{Key: Hash(name), Name: name}
	if len(fields) == 1 {
		return a, nil
	}

	size, err := strconv.ParseUint(fields[1], 10, 32)
	if err != nil || len(fields) > 2 {
		return Access{}, fmt.Errorf("%.60q is not a size in bytes; a line has a key without spaces, and may have its value's size after a space",
			strings.Join(fields[1:], " "))
	}
	a.Size = uint32(size)

	return a, nil
}

package footprint

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// ShedProgram takes the program's code and constants out of its resident memory. They stay in the
// page cache and are mapped again when they are used, so what goes for good is what only the start
// has needed: some megabytes, which would count against the grant and displace entries.
//
// Call it before the arena is filled, because the kernel walks all of memory to describe it.
func ShedProgram() {
	program, err := os.Executable()
	if err != nil {
		return
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}
	for _, m := range cleanMappings(smaps, program) {
		m.divide()
		m.advise(syscall.MADV_DONTNEED)
	}
}

// shedder repeats ShedProgram, if that was called before. It does not look at the arena.
type shedder struct {
	once    sync.Once
	divided []mapping // reading them anew would leave as much garbage as a collection frees
}

func (s *shedder) shedAgain() {
	s.once.Do(func() {
		if maps, err := os.Open("/proc/self/maps"); err == nil {
			defer maps.Close()
			s.divided = dividedMappings(maps)
		}
	})

	pagemap, err := os.Open("/proc/self/pagemap")
	if err != nil {
		return
	}
	defer pagemap.Close()

	for _, m := range s.divided {
		if m.unchanged(pagemap) {
			m.advise(syscall.MADV_DONTNEED)
		}
	}
}

// minPieces is how many pieces in a row are no coincidence.
const minPieces = 16

// dividedMappings returns the read-only mappings of files that divide has cut up, each as a whole.
func dividedMappings(maps io.Reader) (divided []mapping) {
	for lines := bufio.NewScanner(maps); lines.Scan(); {
		var piece mapping
		addresses, rest, _ := strings.Cut(lines.Text(), " ")
		_, err := fmt.Sscanf(addresses, "%x-%x", &piece.from, &piece.to)
		if err != nil || piece.to-piece.from != pieceBytes || !strings.HasPrefix(rest, "r-") || !strings.Contains(rest, " /") {
			continue
		}

		if last := len(divided) - 1; last >= 0 && divided[last].to == piece.from {
			divided[last].to = piece.to
		} else {
			divided = append(divided, piece)
		}
	}

	return slices.DeleteFunc(divided, func(m mapping) bool { return m.to-m.from < minPieces*pieceBytes })
}

// An entry of /proc/self/pagemap describes one page.
const (
	pageEntryBytes = 8
	pagePresent    = 1 << 63
	pageSwapped    = 1 << 62
	pageOfFile     = 1 << 61
)

// unchanged tells whether all pages are still those of the file. A debugger may have patched one since the start.
func (m mapping) unchanged(pagemap io.ReaderAt) bool {
	page := uintptr(os.Getpagesize())
	entries := make([]byte, (m.to-m.from)/page*pageEntryBytes)
	if _, err := pagemap.ReadAt(entries, int64(m.from/page*pageEntryBytes)); err != nil {
		return false
	}

	for entry := range slices.Chunk(entries, pageEntryBytes) {
		flags := binary.NativeEndian.Uint64(entry)
		if flags&(pagePresent|pageSwapped) != 0 && flags&pageOfFile == 0 {
			return false
		}
	}

	return true
}

const (
	// pieceBytes is the most that the use of one page of the program makes resident.
	pieceBytes = 16 << 10
	// maxPieces keeps a large program far below the kernel's limit of mappings.
	maxPieces = 2048
	// adviseDontDump is MADV_DONTDUMP, which package syscall lacks.
	adviseDontDump = 16
)

// divide makes many small mappings of one. Where the page cache has large folios, the kernel maps up
// to 2 MiB around a page that is used, and soon the whole program; but never beyond the page's mapping.
// Neighbours stay apart if a flag differs. This one changes nothing: no core dump has such pages.
func (m mapping) divide() {
	end := min(m.to, m.from+maxPieces*pieceBytes)
	for from := m.from + pieceBytes; from < end; from += 2 * pieceBytes {
		mapping{from, min(from+pieceBytes, end)}.advise(adviseDontDump)
	}
}

// advise may fail: then the meter counts the pages.
func (m mapping) advise(advice uintptr) {
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, m.from, m.to-m.from, advice)
}

// mapping is a range of addresses.
type mapping struct{ from, to uintptr }

// cleanMappings returns the read-only mappings of a file in which no page differs from it. Those
// that a loader has relocated, or a debugger has patched, would lose that.
func cleanMappings(smaps []byte, file string) (clean []mapping) {
	var current mapping
	candidate := false
	for line := range bytes.Lines(smaps) {
		text := strings.TrimSpace(string(line))
		name, value, _ := strings.Cut(text, " ")
		switch {
		case !strings.HasSuffix(name, ":"): // the first line of a mapping
			_, err := fmt.Sscanf(name, "%x-%x", &current.from, &current.to)
			candidate = err == nil && strings.HasPrefix(value, "r-") && strings.HasSuffix(value, " "+file)
		case name == "Anonymous:":
			candidate = candidate && strings.TrimSpace(value) == "0 kB"
		case name == "Swap:" && candidate && strings.TrimSpace(value) == "0 kB":
			clean = append(clean, current)
		}
	}
	return clean
}

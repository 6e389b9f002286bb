package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// From ea7e5b9 on, the archive of a node also has a rule of compression, compressed entries with their
// dictionary, and a bitmap in pages.

const (
	compressedRows = 200
	lastBit        = "3999999" // beyond max-value
)

func products(prefix string) map[string][]byte {
	const description = "A kettle of brushed steel, with a lid that locks and a handle that stays cool. "

	rows := map[string][]byte{}
	for i := range compressedRows {
		rows[fmt.Sprint(prefix, i)] = fmt.Appendf(nil, `{"id":%d,"description":%q}`, i, strings.Repeat(description, 20))
	}

	return rows
}

// infoNumber returns a field of INFO.
func infoNumber(t *testing.T, addr, name string) int {
	t.Helper()
	n, err := strconv.Atoi(fleet.Fields(reply(t, addr, "INFO", "everything").Text())[name])
	must(t, err)

	return n
}

func storeCompressed(t *testing.T, addr string) {
	c := connect(t, addr)
	reply(t, addr, "RING", "COMPRESS", "SET", "product:*")

	// Only a node that is nearly full compresses, and it may evict the first rows meanwhile.
	round := 0
	must(t, proc.Poll(t.Context(), limit, func(ctx context.Context) error {
		round++
		must(t, c.SetMany(ctx, products(fmt.Sprint("product:filler:", round, ":")), 0))
		for key, value := range products("product:") {
			_, err := c.Do(ctx, "SET", key, value, "NX")
			must(t, err)
		}

		if infoNumber(t, addr, "ringcache_compress_entries") < 40*compressedRows {
			return errors.New("few entries are compressed")
		}
		return nil
	}))
	run(t, nil, current, "delete", "--prefix", "product:filler:", "--addr", addr, "--password", password)

	reply(t, addr, "SETBIT", "bitmap", "7", "1")
	reply(t, addr, "SETBIT", "bitmap", lastBit, "1")
	checkCompressed(t, addr)
}

func hasCompressed(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "compress.json"))

	return err == nil
}

func checkCompressed(t *testing.T, addr string) {
	rule := field(reply(t, addr, "RING", "COMPRESSION"), "rules", "keys").Text()
	entries := infoNumber(t, addr, "ringcache_compress_entries")
	if rule != "product:*" || entries == 0 {
		t.Errorf("%d entries are compressed, under the rule %q", entries, rule)
	}
	holds(t, connect(t, addr), products("product:"))

	bits := reply(t, addr, "BITCOUNT", "bitmap").Int
	last := reply(t, addr, "BITPOS", "bitmap", "1", "1").Text()
	if bits != 2 || last != lastBit {
		t.Errorf("the bitmap has %d bits, the second at %s", bits, last)
	}
}

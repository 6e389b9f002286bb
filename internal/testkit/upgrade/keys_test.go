package upgrade

import (
	"archive/zip"
	"fmt"
	"os"
	"testing"

	"github.com/ringcache/ringcache/client"
)

// unzip extracts an archive into a new directory.
func unzip(t *testing.T, file string) string {
	t.Helper()
	archive, err := zip.OpenReader(file)
	must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, archive))
	return dir
}

// change writes every n-th key, removes a tenth of those, and notes both in want.
func change(t *testing.T, c *client.Client, want map[string][]byte, n int) {
	t.Helper()
	changed := map[string][]byte{}
	var removed []string
	for i := 0; i < 2000; i += n {
		key := fmt.Sprint("key:", i)
		if i/n%10 == 9 {
			want[key], removed = nil, append(removed, key)
		} else {
			want[key] = fmt.Appendf(nil, "value %d of round %d", i, n)
			changed[key] = want[key]
		}
	}
	must(t, c.SetMany(t.Context(), changed, 0))
	_, err := c.Remove(t.Context(), removed...)
	must(t, err)
}

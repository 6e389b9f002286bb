//go:build unix

package textfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAPrivateFileIsClosedToOthersEvenIfItExisted(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "old"), []byte("of an earlier run"), 0o644); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"new", "old"} {
		f, err := CreatePrivate(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		if info, err := f.Stat(); (err != nil) || (info.Mode().Perm() != 0o600) || (info.Size() != 0) {
			t.Errorf("the %s file is %+v (%v), want it empty and with mode 0600", name, info, err)
		}
	}
}

package footprint

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"syscall"
	"testing"
)

func TestOnlyUnchangedPagesOfTheProgramAreShed(t *testing.T) {
	const smaps = `00400000-00fdd000 r-xp 00000000 fe:00 99    /opt/my cache/ringcache
Rss:               11316 kB
Anonymous:             0 kB
Swap:                  0 kB
00fdd000-01c5b000 r--p 00bdd000 fe:00 99    /opt/my cache/ringcache
Anonymous:            16 kB
Swap:                  0 kB
01c5b000-01c60000 r--p 00bdd000 fe:00 99    /opt/my cache/ringcache
Anonymous:             0 kB
Swap:                  4 kB
01c60000-01cdc000 rw-p 0185b000 fe:00 99    /opt/my cache/ringcache
Anonymous:             0 kB
Swap:                  0 kB
7fe2e8cf9000-7fe2e8e99000 r--p 00000000 fe:00 12    /usr/lib/libc.so.6
Anonymous:             0 kB
Swap:                  0 kB
`
	got := cleanMappings([]byte(smaps), "/opt/my cache/ringcache")
	if want := []mapping{{0x400000, 0xfdd000}}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestThisProgramCanBeShed(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	if len(cleanMappings(smaps, program)) == 0 {
		t.Errorf("no mapping of %s is found in\n%s", program, smaps)
	}
	ShedProgram() // and the test goes on
}

func TestCodeThatWasUsedOnceDisplacedEntries(t *testing.T) {
	const size = 4 << 20
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	code, err := syscall.Mmap(int(file.Fd()), 0, size, syscall.PROT_READ, syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Munmap(code)
	from := reflect.ValueOf(code).Pointer()
	mapping{from, from + size}.divide()

	resident := func() int64 { // of the first piece
		smaps, _ := os.ReadFile("/proc/self/smaps")
		_, own, _ := bytes.Cut(smaps, []byte(path))
		return residentFiles(bytes.Replace(own, []byte("Rss:"), []byte("RssFile:"), 1))
	}
	if bytes.Count(code, []byte{0}) != size || resident() == 0 {
		t.Fatal("the file is not resident")
	}
	new(shedder).shedAgain()
	if left := resident(); left != 0 {
		t.Errorf("%d bytes are still resident", left)
	}

	protect := func(access int) {
		if err := syscall.Mprotect(code, access); err != nil {
			t.Fatal(err)
		}
	}
	protect(syscall.PROT_READ | syscall.PROT_WRITE)
	code[size/2] = 1
	protect(syscall.PROT_READ)
	new(shedder).shedAgain()
	if code[size/2] != 1 {
		t.Error("a breakpoint was lost")
	}
}

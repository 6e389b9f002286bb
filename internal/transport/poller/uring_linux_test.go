package poller

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// The ring does what plain calls do, in batches of any size.
func TestUringAsPlainCalls(t *testing.T) {
	u, err := OpenUring()
	if err != nil {
		t.Skip(err)
	}
	defer u.Close()
	for _, n := range []int{1, plainUpTo, plainUpTo + 1, 17, MaxBatch} {
		for round := range 3 {
			var got [2]string
			for i, io := range []IO{Plain{}, u} {
				got[i] = exchange(t, io, n, round)
			}
			if got[0] != got[1] || u.fault != nil {
				t.Fatalf("batch of %d, fault %v:\n%s\n%s", n, u.fault, got[0], got[1])
			}
		}
	}
}

func TestASendThatFailsHasMovedNoBytes(t *testing.T) {
	ring, err := OpenUring()
	if err != nil {
		t.Skip(err)
	}
	defer ring.Close()

	for _, io := range []IO{Plain{}, ring} {
		want := []Transfer{{Errno: unix.EAGAIN}, {N: len("reply")}, {Errno: unix.EPIPE}}
		sends := make([]Transfer, len(want))
		for i := range sends {
			sends[i] = Transfer{FD: socketThatGives(t, want[i].Errno), Buf: []byte("reply")}
		}

		io.Send(sends)

		for i, got := range sends {
			if (got.N != want[i].N) || (got.Errno != want[i].Errno) {
				t.Errorf("%T: send %d has moved %d bytes with errno %d, want %d with %d", io, i, got.N, got.Errno, want[i].N, want[i].Errno)
			}
		}
	}
}

// socketThatGives returns a socket whose next send ends with EAGAIN, with EPIPE, or else well.
func socketThatGives(t *testing.T, errno unix.Errno) int32 {
	t.Helper()

	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		unix.Close(pair[0])
		unix.Close(pair[1])
	})

	switch errno {
	case unix.EAGAIN:
		filler := Transfer{FD: int32(pair[0]), Buf: make([]byte, 64<<10)}
		for filler.Errno == 0 {
			filler.Send()
		}
	case unix.EPIPE:
		if err := unix.Shutdown(pair[0], unix.SHUT_WR); err != nil {
			t.Fatal(err)
		}
	}

	return int32(pair[0])
}

// exchange sends and receives through n pairs of sockets, in all ways that a
// transfer may end, and tells what became of it.
func exchange(t *testing.T, io IO, n, round int) string {
	t.Helper()
	var said strings.Builder
	var sends, reads []Transfer
	for i := range n {
		pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(pair[1])
		text := bytes.Repeat([]byte{byte('a' + i%26)}, 1+i*97)
		switch (i + round) % 4 {
		case 1: // more than the other side takes
			text = make([]byte, 8<<20)
		case 2: // the end
			unix.Close(pair[0])
			text = nil
		case 3: // nothing there
			text = nil
		}
		if text != nil {
			sends = append(sends, Transfer{FD: int32(pair[0]), Buf: text})
			defer unix.Close(pair[0])
		} else if (i+round)%4 == 3 {
			defer unix.Close(pair[0])
		}
		reads = append(reads, Transfer{FD: int32(pair[1]), Buf: make([]byte, 100+i)})
	}
	if len(sends) > 0 {
		io.Send(sends)
	}
	io.Receive(reads)
	for _, x := range slices.Concat(sends, reads) {
		fmt.Fprint(&said, x.N, " ", x.Errno, " ", string(x.Buf[:min(x.N, 3)]), "; ")
	}
	return said.String()
}

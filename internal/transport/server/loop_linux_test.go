package server

import (
	"fmt"
	"net"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/racetest"
)

// rawClient is a connection that costs no memory on this side.
func rawClient(t testing.TB, s *Server) int {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	to := unix.SockaddrInet4{Port: s.Addr().(*net.TCPAddr).Port, Addr: [4]byte{127, 0, 0, 1}}
	if err := unix.Connect(fd, &to); err != nil {
		t.Fatal(err)
	}
	return fd
}

// descriptors raises the limit of open files to n if it may, and returns it.
func descriptors(t *testing.T, n uint64) uint64 {
	t.Helper()
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	if was.Cur >= n {
		return was.Cur
	}
	for _, to := range []unix.Rlimit{{Cur: n, Max: max(n, was.Max)}, {Cur: was.Max, Max: was.Max}} {
		if unix.Setrlimit(unix.RLIMIT_NOFILE, &to) == nil {
			t.Cleanup(func() { unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: was.Cur, Max: to.Max}) })
			return to.Cur
		}
	}
	return was.Cur
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// An idle connection that has been busy costs at most 1 KiB.
func TestManyIdleConnections(t *testing.T) {
	const want, least = 10_000, 1000
	n := want
	if limit := descriptors(t, 2*want+200); limit < 2*want+200 {
		n = (int(limit) - 200) / 2
		if n < least {
			t.Skipf("%d open files are allowed, which is too few", limit)
		}
		t.Logf("%d open files are allowed: %d connections", limit, n)
	}
	n = scaled(least, n)
	for _, io := range []string{IOEpoll, IOUring} {
		t.Run(io, func(t *testing.T) {
			needs(t, io)
			s, _ := start(t, Options{IO: io, Loops: 1, MaxClients: n, Handler: instant{value: make([]byte, 64)}})
			in := resp.AppendCommandStrings(nil, "GET", "key:000001")
			in = append(in, "PING\r\n"...)
			out := make([]byte, 64+len("$64\r\n\r\n+PONG\r\n"))
			busy := func(fd int) {
				if _, err := unix.Write(fd, in); err != nil {
					t.Fatal(err)
				}
				for got := 0; got < len(out); {
					k, err := unix.Read(fd, out[got:])
					if err != nil || k == 0 {
						t.Fatal(k, err)
					}
					got += k
				}
			}
			fds := make([]int, 0, n)
			defer func() {
				for _, fd := range fds {
					unix.Close(fd)
				}
			}()
			fds = append(fds, rawClient(t, s))
			busy(fds[0])
			before := heap()
			for len(fds) < n {
				fds = append(fds, rawClient(t, s))
				busy(fds[len(fds)-1])
			}
			each := (heap() - before) / int64(n-1)
			if st := s.Stats(); st.Connected != int64(n) || st.BufferBytes != 0 {
				t.Fatalf("%+v", st)
			}
			t.Logf("%d idle connections, %d bytes each", n, each)
			if each > 1024 {
				t.Errorf("an idle connection costs %d bytes", each)
			}
			for _, fd := range fds[:100] {
				busy(fd)
			}
		})
	}
}

// A loop allocates nothing for a command.
func TestLoopAllocations(t *testing.T) { loopAllocations(t, 64) }

func TestReplyBufferGrowsAgainAtEveryPass(t *testing.T) { loopAllocations(t, 1024) }

func loopAllocations(t *testing.T, size int) {
	if racetest.Enabled {
		t.Skip("the race detector makes sync.Pool drop items")
	}
	for _, io := range []string{IOEpoll, IOUring} {
		t.Run(io, func(t *testing.T) {
			needs(t, io)
			s, _ := start(t, Options{IO: io, Loops: 1, Handler: instant{value: make([]byte, size)}})
			fds := make([]int, 8)
			for i := range fds {
				fds[i] = rawClient(t, s)
				defer unix.Close(fds[i])
			}
			in := append(pipeline(32), "PING\r\nASKING\r\n"...)
			out := make([]byte, 32*(size+len(fmt.Sprintf("$%d\r\n\r\n", size)))+len("+PONG\r\n+OK\r\n"))
			run := func() {
				for _, fd := range fds {
					if _, err := unix.Write(fd, in); err != nil {
						t.Fatal(err)
					}
				}
				for _, fd := range fds {
					for got := 0; got < len(out); {
						k, err := unix.Read(fd, out[got:])
						if err != nil || k == 0 {
							t.Fatal(k, err)
						}
						got += k
					}
				}
			}
			for range 20 {
				run()
			}
			// A sample of the rates once a second is all there may be.
			if n := testing.AllocsPerRun(300, run); n > 0 {
				t.Errorf("%v allocations for %d commands", n, len(fds)*34)
			}
		})
	}
}

// A loop that keeps its processor while it waits holds up neither the collector
// nor whoever else needs the processor.
func TestHeldProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	for _, io := range []string{IOEpoll, IOUring} {
		t.Run(io, func(t *testing.T) {
			needs(t, io)
			s, node := start(t, Options{IO: io, Loops: 1, HoldProcessor: true})
			node.set("later", []byte("x"))
			c := dial(t, s)
			for range 50 {
				c.ask("PING", "PONG") // the wait that follows holds the processor
				runtime.GC()
				c.ask("GET later\r\nPING", "x", "PONG")
				done := make(chan struct{})
				go func() { close(done) }()
				<-done
			}
		})
	}
}

// BenchmarkStopTheWorld is how long the world takes to stop when a loop waits.
func BenchmarkStopTheWorld(b *testing.B) {
	for _, hold := range []bool{false, true} {
		b.Run(fmt.Sprint("hold-", hold), func(b *testing.B) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
			s, _ := start(b, Options{IO: IOEpoll, Loops: 1, HoldProcessor: hold})
			c := dial(b, s)
			var m runtime.MemStats
			for range b.N {
				b.StopTimer()
				c.ask("PING", "PONG")
				b.StartTimer()
				runtime.ReadMemStats(&m)
			}
		})
	}
}

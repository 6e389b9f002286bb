package clustertest

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The SDK's callers share a connection. It carries ten large values a second, and sixteen of them ask for far more.
func TestLargeValueFailedTheOtherCallersOfTheSDK(t *testing.T) {
	const size = 1 << 20

	for name, timeout := range map[string]time.Duration{"in time": time.Second, "never in time": 50 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = func(o *node.Options) {
					o.MaxValue = 4 << 20
					o.MaxMemory = 64 << 20
				}
				s.Net.Buffered = true
				s.Add("a")
				s.Settled(everySlot()...)
				s.Do("a", "SETRANGE", "page", strconv.Itoa(size-1), "x")

				router, err := respclient.NewRouter(respclient.RouterOptions{Seeds: []string{dataAddr("a")}, Timeout: timeout,
					Conn: respclient.Options{Dialer: s.Net.Dialer(clientName)}})
				if err != nil {
					t.Fatal(err)
				}
				defer router.Close()
				get := func(key string) respclient.Request {
					return respclient.Request{Read: true, Bytes: resp.AppendCommandStrings(nil, "GET", key)}
				}

				s.Net.Rate(10 * size)
				for range 3 { // a table, a first read, and the dial of the second connection
					router.Call(t.Context(), get("page"))
					pass(time.Second)
				}

				var callers sync.WaitGroup
				var delivered atomic.Int64
				end := time.Now().Add(3 * time.Second)
				for i := range 16 {
					callers.Go(func() {
						for ; time.Now().Before(end); pass(10 * time.Millisecond) {
							var res respclient.Result
							if i%2 == 0 {
								res = router.Call(t.Context(), get("page"))
							} else {
								res = router.CallAll(t.Context(), []respclient.Request{get("none"), get("page")})[1]
							}
							delivered.Add(int64(len(res.Value.Str) / size))
						}
					})
				}

				for ; time.Now().Before(end); pass(50 * time.Millisecond) {
					began := time.Now()
					if res := router.Call(t.Context(), get("session")); res.Err != nil || time.Since(began) > 20*time.Millisecond {
						t.Errorf("a small read took %v: %v", time.Since(began), res.Err)
						break
					}
				}
				callers.Wait()

				if timeout == time.Second && delivered.Load() < 10 {
					t.Errorf("only %d values were delivered", delivered.Load())
				}
			})
		})
	}
}

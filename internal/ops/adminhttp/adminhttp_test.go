package adminhttp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/stats"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type fakeSource struct {
	stats   stats.Node
	err     atomic.Pointer[error]
	block   chan struct{} // if set, Stats waits for it
	entered chan struct{}
}

func (f *fakeSource) Stats() stats.Node {
	if f.block != nil {
		f.entered <- struct{}{}
		<-f.block
	}
	return f.stats
}
func (f *fakeSource) Ready() error {
	if e := f.err.Load(); e != nil {
		return *e
	}
	return nil
}

func startAdmin(t *testing.T, o Options) *Server {
	t.Helper()
	if o.Addr == "" {
		o.Addr = "127.0.0.1:0"
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func get(t *testing.T, s *Server, path string) (int, string) {
	t.Helper()
	r, err := http.Get("http://" + s.Addr() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(body)
}

// samples are the lines of a scrape, by name with labels.
func samples(t *testing.T, s *Server) map[string]float64 {
	t.Helper()
	status, body := get(t, s, "/metrics")
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, body)
	}
	out := map[string]float64{}
	for row := range strings.SplitSeq(body, "\n") {
		if row == "" || row[0] == '#' {
			continue
		}
		at := strings.LastIndexByte(row, ' ')
		v, err := strconv.ParseFloat(row[at+1:], 64)
		if err != nil {
			t.Fatalf("%q: %v", row, err)
		}
		out[row[:at]] = v
	}
	return out
}

func TestReadiness(t *testing.T) {
	s := startAdmin(t, Options{})
	check := func(path string, status int, text string) {
		t.Helper()
		if got, body := get(t, s, path); got != status || !strings.Contains(body, text) {
			t.Errorf("%s: %d %q, want %d %q", path, got, body, status, text)
		}
	}
	check("/readyz", 503, "the node is starting")
	check("/healthz", 200, "ok")
	if got := samples(t, s); got["redis_up"] != 0 || got["ringcache_ready"] != 0 {
		t.Errorf("before the node is there: up %v, ready %v", got["redis_up"], got["ringcache_ready"])
	}
	src := &fakeSource{}
	s.Attach(src)
	check("/readyz", 200, "ok")
	if got := samples(t, s); got["redis_up"] != 1 || got["ringcache_ready"] != 1 {
		t.Errorf("serving: up %v, ready %v", got["redis_up"], got["ringcache_ready"])
	}
	why := errors.New("the node is draining")
	src.err.Store(&why)
	check("/readyz", 503, "not ready: the node is draining")
	check("/healthz", 200, "ok")
	if got := samples(t, s); got["redis_up"] != 1 || got["ringcache_ready"] != 0 {
		t.Errorf("draining: up %v, ready %v", got["redis_up"], got["ringcache_ready"])
	}
}

func TestLabels(t *testing.T) {
	s := startAdmin(t, Options{})
	s.Attach(&fakeSource{stats: stats.Node{
		Server:    stats.Server{ID: "abc", Version: "7.4.0", Time: time.Unix(1000, 0), Uptime: 7 * time.Second},
		Cluster:   stats.Cluster{Members: 3},
		Keys:      stats.Keys{Served: 10, WithTTL: 2},
		Databases: []stats.Database{{Keys: 10, WithTTL: 2}},
		Memory:    stats.Memory{Policy: "s3fifo", SmallQueuePercent: 50, KeyClasses: []stats.KeyClass{{Name: "logins", Bytes: 5}}, Classes: []stats.Class{{}, {Bytes: 42, Evicted: 7}}},
		Commands:  []stats.Command{{Name: "client|id", Calls: 5, Total: 10 * time.Microsecond, Rejected: 3, Failed: 1, P50: 1003, P99: 2007, P999: 3015}},
		Errors:    map[string]uint64{"ERR": 4},
		Member: stats.Member{Changes: []stats.Change{
			{Kind: "open", Slots: 8, SlotsDone: 4},
			{Kind: "gain", Slots: 4, SlotsDone: 1, KeysLeft: 30, KeysPerSec: 5.5},
			{Kind: "gain", Slots: 6, SlotsDone: 2, KeysLeft: 12, KeysPerSec: 1.5},
		}},
	}})
	want := map[string]float64{
		`ringcache_info{node="abc",policy="s3fifo",version="7.4.0"}`:      1,
		`ringcache_key_class_bytes{class="logins"}`:                       5,
		`ringcache_class_bytes{class="1"}`:                                42,
		`ringcache_class_evicted_total{class="1"}`:                        7,
		`redis_commands_total{cmd="client|id"}`:                           5,
		`ringcache_commands_total{cmd="client|id"}`:                       5,
		`redis_commands_duration_seconds_total{cmd="client|id"}`:          1e-5,
		`redis_commands_rejected_calls_total{cmd="client|id"}`:            3,
		`redis_commands_failed_calls_total{cmd="client|id"}`:              1,
		`redis_latency_percentiles_usec{cmd="client|id",quantile="99.9"}`: 3.015,
		`redis_latency_percentiles_usec_sum{cmd="client|id"}`:             10,
		`redis_latency_percentiles_usec_count{cmd="client|id"}`:           5,
		`redis_errors_total{err="ERR"}`:                                   4,
		`ringcache_errors_total{code="ERR"}`:                              4,
		`redis_db_keys{db="db0"}`:                                         10,
		`redis_db_keys_expiring{db="db0"}`:                                2,
		`redis_db_avg_ttl_seconds{db="db0"}`:                              0,
		"ringcache_keys":                                                  10,
		"ringcache_changes_running":                                       3,
		`ringcache_change_slots{kind="open"}`:                             8,
		`ringcache_change_slots{kind="gain"}`:                             10,
		`ringcache_change_slots_done{kind="gain"}`:                        3,
		`ringcache_change_keys_left{kind="gain"}`:                         42,
		`ringcache_change_keys_per_second{kind="gain"}`:                   7,
		"redis_start_time_seconds":                                        993,
		"ringcache_small_queue_ratio":                                     0.5,
		"redis_cluster_state":                                             1,
		"redis_cluster_known_nodes":                                       3,
		"ringcache_members":                                               3,
		"redis_uptime_in_seconds":                                         7,
	}
	got := samples(t, s)
	for name, v := range want {
		if g, ok := got[name]; !ok || g != v {
			t.Errorf("%s is %v (there: %v), want %v", name, g, ok, v)
		}
	}
	if _, there := got["redis_expired_subkeys_total"]; there {
		t.Error("a metric without a field was made up")
	}
}

func TestReadOnly(t *testing.T) {
	s := startAdmin(t, Options{})
	for _, path := range []string{"/", "/metrics", "/healthz", "/readyz"} {
		r, err := http.Post("http://"+s.Addr()+path, "text/plain", strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != http.StatusMethodNotAllowed {
			t.Errorf("POST %s: %d", path, r.StatusCode)
		}
	}
}

func TestProfiles(t *testing.T) {
	off, on := startAdmin(t, Options{}), startAdmin(t, Options{Pprof: true})
	for _, tt := range []struct {
		server *Server
		path   string
		status int
	}{
		{off, "/debug/pprof/", 404}, {off, "/debug/pprof/heap", 404}, {off, "/debug/pprof/profile", 404},
		{on, "/debug/pprof/", 200}, {on, "/debug/pprof/goroutine?debug=1", 200}, {on, "/debug/pprof/symbol", 200},
		{on, "/debug/pprof/cmdline", 404}, // it may show a secret
		{on, "/debug/pprof/profile?seconds=3600", 400},
	} {
		if status, _ := get(t, tt.server, tt.path); status != tt.status {
			t.Errorf("%s: %d, want %d", tt.path, status, tt.status)
		}
	}
}

// One slow scrape holds up neither the others nor the health checks, and no more
// than two are made at a time.
func TestScrapesAreBounded(t *testing.T) {
	s := startAdmin(t, Options{})
	src := &fakeSource{block: make(chan struct{}), entered: make(chan struct{}, maxScrapes)}
	s.Attach(src)
	results := make(chan int, maxScrapes)
	for range maxScrapes {
		go func() {
			r, err := http.Get("http://" + s.Addr() + "/metrics")
			if err != nil {
				results <- 0
				return
			}
			_, _ = io.Copy(io.Discard, r.Body)
			r.Body.Close()
			results <- r.StatusCode
		}()
	}
	for range maxScrapes {
		<-src.entered
	}
	if status, _ := get(t, s, "/metrics"); status != http.StatusServiceUnavailable {
		t.Errorf("scrape %d: %d", maxScrapes+1, status)
	}
	if status, _ := get(t, s, "/healthz"); status != http.StatusOK {
		t.Errorf("health: %d", status)
	}
	close(src.block)
	for range maxScrapes {
		if status := <-results; status != http.StatusOK {
			t.Errorf("a scrape ended with %d", status)
		}
	}
}

func TestBounds(t *testing.T) {
	s := startAdmin(t, Options{})
	c, err := net.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "GET /healthz HTTP/1.1\r\nHost: x\r\nX: %s\r\n\r\n", strings.Repeat("x", 64<<10))
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	if line, _ := bufio.NewReader(c).ReadString('\n'); !strings.Contains(line, "431") {
		t.Errorf("64 KiB of headers: %q", line)
	}
}

func TestAddresses(t *testing.T) {
	for addr, wantErr := range map[string]error{"nonsense": errs.ErrConfig, "127.0.0.1:notaport": nil} {
		if _, err := Start(Options{Addr: addr}); err == nil || wantErr != nil && !errors.Is(err, wantErr) {
			t.Errorf("%q: %v", addr, err)
		}
	}
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, nil))
	local := startAdmin(t, Options{Addr: ":0", Logger: logger})
	if !strings.HasPrefix(local.Addr(), "127.0.0.1:") || log.Len() > 0 {
		t.Errorf("without a host: %s, log %q", local.Addr(), log.String())
	}
	wide := startAdmin(t, Options{Addr: "0.0.0.0:0", Logger: logger})
	if !strings.Contains(log.String(), "can be reached from other machines") {
		t.Errorf("%s: log %q", wide.Addr(), log.String())
	}
	if _, err := Start(Options{Addr: local.Addr()}); err == nil || !strings.Contains(err.Error(), "choose another admin address") {
		t.Errorf("a taken port: %v", err)
	}
}

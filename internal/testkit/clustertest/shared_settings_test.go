package clustertest

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// warningLog collects what a node warns of.
type warningLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *warningLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.text.Write(line)
}

func (l *warningLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.text.String()
}

// joinWith adds a node that has these settings, as text, and returns its log.
func joinWith(t *testing.T, s *Sim, name string, settings map[string]string) *warningLog {
	log := new(warningLog)
	s.Clock = func(string) func() time.Time { return time.Now } // the node then knows its server's users
	s.Change = func(o *node.Options) {
		o.ClusterSecret = "the secret of all members"
		o.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))

		for _, k := range setting.Keys(&o.Values, new(setting.Process)) {
			if text, given := settings[k.Name]; given {
				if _, err := k.Set(text); err != nil {
					t.Fatal(k.Name, err)
				}
			}
		}
	}

	joiner := s.Open(name, nil, "a:7001")
	if events := settings["notify-keyspace-events"]; events != "" { // ringcache.Open applies this one, and not the node
		wantText(t, s.Do(name, "CONFIG", "SET", "notify-keyspace-events", events), "OK")
	}
	if err := joiner.Node.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Settled()
	pass(2 * time.Second)

	return log
}

func statusAtA(t *testing.T, s *Sim) (st controlapi.Status) {
	if err := controlapi.Read(s.Do("a", "RING", "STATUS"), &st); err != nil {
		t.Fatal(err)
	}

	return st
}

func TestJoinerWithAnotherSettingWasNotNamed(t *testing.T) {
	examples := map[string]string{}
	for _, k := range setting.Keys(new(setting.Values), new(setting.Process)) {
		examples[k.Name] = k.Example
	}

	for _, shared := range (setting.Values{}).Shared(nil) {
		t.Run(shared.Name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				joinWith(t, s, "a", nil)
				log := joinWith(t, s, "b", map[string]string{shared.Name: examples[shared.Name]})

				st := statusAtA(t, s)
				if !slices.Equal(st.Differing, []string{shared.Name}) {
					t.Errorf("these differ: %q", st.Differing)
				}

				for _, text := range []string{fmt.Sprint(st.Notes), log.String()} {
					shows := shared.Secret && (strings.Contains(text, examples[shared.Name]) || strings.Contains(text, "#"))
					if shows || !strings.Contains(text, "members differ in "+shared.Name+" (") || !strings.Contains(text, " on b:7001") {
						t.Error(text)
					}
				}
			})
		})
	}
}

func TestSettingsWithTheSameEffectRaiseNoNote(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		joinWith(t, s, "a", map[string]string{"notify-keyspace-events": "Ex", "policy": "lru", "compress": "a:*;b:*"})
		wantText(t, s.Do("a", "CONFIG", "SET", "max-value", "4mb"), "OK")
		wantText(t, s.Do("a", "CONFIG", "SET", "script-time", "2s", "spared-collections", "0"), "OK")

		log := joinWith(t, s, "b", map[string]string{
			"notify-keyspace-events": "xE", "policy": "allkeys-lru", "compress": "b:*;a:*", "script-time": "2000ms", "spared-collections": "0%",
			"after-crash": "keep", "takeover-after": "5000ms", "hold-down": "3s",
			"max-memory": "32mb", "weight": "0.5", "zone": "other", "max-clients": "500", "slowlog-max-len": "9",
		})
		if st := statusAtA(t, s); len(st.Differing) > 0 || strings.Contains(log.String(), "differ") {
			t.Fatal(st.Notes, log)
		}

		wantText(t, s.Do("b", "CONFIG", "SET", "script-time", "auto", "maxmemory-policy", "noeviction"), "OK")
		wantText(t, s.Do("b", "ACL", "SETUSER", "app", "on", ">secret"), "OK")
		if st := statusAtA(t, s); !slices.Equal(st.Differing, []string{"policy", "users", "script-time"}) {
			t.Error(st.Notes)
		}
	})
}

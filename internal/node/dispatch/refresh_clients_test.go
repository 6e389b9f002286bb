package dispatch

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

type ofLibrary struct {
	numbered
	library, version string
}

func (s *ofLibrary) Library() string        { return s.library }
func (s *ofLibrary) LibraryVersion() string { return s.version }

func TestHintMadeRedisPyTakeOwnersForReplicas(t *testing.T) {
	for _, mode := range []string{"", setting.HintsOff} {
		n := alone(t, func(p *Parts) { p.Settings.RefreshHints = mode })

		for _, c := range []struct {
			library, get string // with a version after a space
			unharmed     bool
		}{
			{"", "GET", false},
			{"redis-py", "GET", false},
			{"redis-py(django-redis_v6)", "get", false},
			{"valkey-py", "GET", false},
			{"valkey-py 7.2.0", "GET", false},
			{"redis-py 6.4.0", "GET", false},
			{"redis-py 7.1.1", "GET", false},
			{"redis-py 7", "GET", false},
			{"redis-py 99.99.99", "GET", false},
			{"redis-py unknown", "GET", false},
			{"redis-py 7.2.0", "GET", true},
			{"redis-py 7.10.0", "GET", true},
			{"redis-py(django-redis_v6) 8.0.0b1", "GET", true},
			{"", "get", true},
			{"go-redis(,go1.26)", "GET", true},
			{"Lettuce", "GET", true},
		} {
			n.refreshHints.begin(1)
			library, version, _ := strings.Cut(c.library, " ")
			s := &ofLibrary{numbered{id: 1}, library, version}
			want := (mode == "") && c.unharmed
			if v := runAs(t, n, s, 2, c.get, "k"); (v.Kind == resp.Error) != want {
				t.Errorf("refresh-hints %q, %s of %q: %q", mode, c.get, c.library, v.Text())
			}

			get := bytes.Fields([]byte("get k"))
			if !n.ExecIn(7629, s, command.Lookup(get[0]), get, &resp.Writer{Proto: 2}) {
				t.Errorf("refresh-hints %q: %q cannot take the short path afterwards", mode, c.library)
			}
		}
	}
}

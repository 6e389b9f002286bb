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
	library string
}

func (s *ofLibrary) Library() string { return s.library }

func TestOnlyClientsThatWaitForEachAnswerAreHinted(t *testing.T) {
	for _, mode := range []string{"", setting.HintsOff} {
		n := alone(t, func(p *Parts) { p.Settings.RefreshHints = mode })

		for _, library := range []string{"go-redis(,go1.27)", "", "ioredis", "node-redis", "rueidis", "GlideGo", "Lettuce", "redis-py", "SE.Redis", "ringcache"} {
			n.OwnerDied(1)
			s := &ofLibrary{numbered{id: 1}, library}

			want := (mode == "") && strings.HasPrefix(library, "go-redis")
			if v := runAs(t, n, s, 2, "get", "k"); (v.Kind == resp.Error) != want {
				t.Errorf("refresh-hints %q: a read of %q gets %q; want a hint: %v", mode, library, v.Text(), want)
			}

			get := bytes.Fields([]byte("get k"))
			if !n.ExecIn(7629, s, command.Lookup(get[0]), get, &resp.Writer{Proto: 2}) {
				t.Errorf("refresh-hints %q: %q cannot take the short path afterwards", mode, library)
			}
		}
	}
}

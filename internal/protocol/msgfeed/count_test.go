package msgfeed

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

func FuzzCount(f *testing.F) {
	for _, seed := range []string{"", "news", "a,b,3", "feed-count=get,2,k", "feed-count=subscribe,0,k", "feed-count=subscribe,99999999999,k"} {
		f.Add(seed, uint16(2))
	}

	f.Fuzz(func(t *testing.T, text string, others uint16) {
		if kind, _, clients, ok := ParseCount([]byte(text)); ok && (clients < 1 || !command.ByID(kind).Conn) {
			t.Errorf("%q is taken for %d clients of %s", text, clients, command.ByID(kind).Name)
		}

		kind, name, clients, ok := ParseCount([]byte(Count(command.SSubscribe, text, 1+int(others))))
		if !ok || kind != command.SSubscribe || string(name) != text || clients != 1+int32(others) {
			t.Errorf("%q comes back as %q with %d clients", text, name, clients)
		}
	})
}

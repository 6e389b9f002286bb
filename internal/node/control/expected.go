package control

import (
	"log/slog"
	"sync"

	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// maxMembersFile bounds the file of expected-members, in bytes.
const maxMembersFile = 1 << 10

// expectedMembers is the setting expected-members. Its file is read each time, so a new number needs no restart.
type expectedMembers struct {
	value string
	log   *slog.Logger
	now   func() int64 // Unix ms

	mu      sync.Mutex
	warned  bool  // the present failure has been logged
	last    int   // the latest number that could be read
	sinceMS int64 // when it was first read
}

// count returns the stated number, which is 0 without the setting. known is false if the file does not give one.
func (e *expectedMembers) count() (members int, known bool) {
	members, err := e.read()

	e.mu.Lock()
	isNews := (err != nil) && !e.warned
	e.warned = err != nil
	if (err == nil) && (members != e.last) {
		e.last = members
		e.sinceMS = e.now()
	}
	e.mu.Unlock()

	if isNews {
		e.log.Warn("expected-members cannot be read; until it can, discovery ends no warning about a stopped node", "value", e.value, "error", err)
	}

	return members, err == nil
}

// ExpectedMembers returns the number that expected-members has last stated, or 0, and since when, in Unix ms.
func (s *Service) ExpectedMembers() (members int, sinceMS int64) {
	s.expected.mu.Lock()
	defer s.expected.mu.Unlock()

	return s.expected.last, s.expected.sinceMS
}

func (e *expectedMembers) read() (int, error) {
	if e.value == "" {
		return 0, nil
	}

	path := setting.MembersFile(e.value)
	if path == "" {
		return setting.ParseMembers(e.value)
	}

	text, err := textfile.ReadUpTo(path, maxMembersFile)
	if err != nil {
		return 0, err
	}

	return setting.ParseMembers(string(text))
}

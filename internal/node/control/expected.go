package control

import (
	"log/slog"

	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// maxMembersFile bounds the file of expected-members, in bytes.
const maxMembersFile = 1 << 10

// expectedMembers is the setting expected-members. Its file is read each time, so a new number needs no restart.
type expectedMembers struct {
	value  string
	log    *slog.Logger
	warned bool // the present failure has been logged
}

// count returns the stated number, which is 0 without the setting. known is false if the file does not give one.
func (e *expectedMembers) count() (members int, known bool) {
	members, err := e.read()
	if err != nil && !e.warned {
		e.log.Warn("expected-members cannot be read; until it can, discovery ends no warning about a stopped node", "value", e.value, "error", err)
	}
	e.warned = err != nil

	return members, err == nil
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

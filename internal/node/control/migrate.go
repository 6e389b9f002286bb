package control

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Limits of the rates that MIGRATE RATE takes.
const (
	maxKeysRate   = 10_000_000 // per second
	leastByteRate = 64 << 10   // per second
	maxBytesRate  = 1 << 40    // per second
)

// maxPause is how long a pause holds keys back. Their previous owner drops them after handoff.KeepFor without a fetch.
const maxPause = handoff.KeepFor - 2*time.Minute

// endLongPause resumes the transfers once keys have waited for maxPause. It is called every second.
func (s *Service) endLongPause() {
	now := s.o.Now()

	switch {
	case !s.o.Transfer.Paused() || !s.o.Transfer.Open():
		s.heldSince = 0
	case s.heldSince == 0:
		s.heldSince = now
	case now-s.heldSince >= maxPause.Milliseconds():
		s.o.Transfer.SetPaused(false)
		s.Record(event.New(event.Migrate, "resume"))
		s.o.Logger.Warn("transfers resume, or the keys that wait would be dropped; to keep them slow, use `ringcache migrate rate`", "paused_for", maxPause.String())
	}
}

// migrateAll answers MIGRATE: all members pause or resume their transfers, or set their rates.
func (s *Service) migrateAll(user string, args []string) error {
	if _, err := s.parseMigrate(args); err != nil {
		return err
	}
	_, lacking := migrateTopic.Gather(s.o.Members, migrateOrder{peer.Author(user), args[0], args[1:]})
	if strings.EqualFold(args[0], "RATE") {
		s.announceRates()
	}
	s.o.Logger.Info("transfers of keys set by a client", "what", strings.ToLower(strings.Join(args, " ")))
	if len(lacking) > 0 {
		return replyError(replycode.Unavailable + " not done by " + strings.Join(lacking, ", ") + ", which did not answer")
	}
	return nil
}

// migrate does this node's part of MIGRATE.
func (s *Service) migrate(user string, args []string) error {
	apply, err := s.parseMigrate(args)
	if err == nil {
		apply()
		s.Record(event.New(event.Migrate, strings.ToLower(strings.Join(args, " "))).By(user))
	}
	return err
}

// parseMigrate reads PAUSE | RESUME | RATE keys-per-second [bytes-per-second].
func (s *Service) parseMigrate(args []string) (apply func(), err error) {
	what := strings.ToUpper(args[0])
	switch {
	case (what == "PAUSE" || what == "RESUME") && len(args) == 1:
		return func() { s.o.Transfer.SetPaused(what == "PAUSE") }, nil
	case what == "RATE" && (len(args) == 2 || len(args) == 3):
		keys, ok := parseRate(args[1], 1, maxKeysRate)
		if !ok {
			return nil, fmt.Errorf("rate %.20q must be 1 to %d keys per second", args[1], maxKeysRate)
		}
		order := rateLimits{Keys: int(keys)}
		if len(args) == 3 {
			bytes, ok := parseRate(args[2], leastByteRate, maxBytesRate)
			if !ok {
				return nil, fmt.Errorf("rate %.20q must be %d to %d bytes per second", args[2], leastByteRate, int64(maxBytesRate))
			}
			order.Bytes = int(bytes)
		}
		return func() { s.obeyRates(order, len(args) == 3) }, nil
	}
	return nil, errors.New("syntax error: MIGRATE PAUSE | RESUME | RATE keys-per-second [bytes-per-second]")
}

// parseRate reads a number within a range, or "auto", which is 0.
func parseRate(text string, least, most int64) (rate int64, ok bool) {
	if strings.EqualFold(text, "auto") {
		return 0, true
	}
	rate, ok = resp.ParseInt([]byte(text))

	return rate, ok && rate >= least && rate <= most
}

package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func TestErrorsAndLateAnswersFailButMissesDoNot(t *testing.T) {
	seen := newTally(time.Second)
	seen.count(time.Millisecond, nil)
	seen.count(time.Millisecond, redis.Nil)
	seen.count(time.Millisecond, errors.New("refused"))
	seen.count(2*time.Second, errors.New("timeout"))
	seen.count(3*time.Second, nil)

	line := row{system: valkey, event: "kill", tally: seen, sampled: 200, lostSampled: 3}.line()
	if want := "| kill | Valkey | 3 | 1 | 3.00 | 1.50 | 0 |"; !strings.HasPrefix(line, want) {
		t.Errorf("want a row that begins with %s, got %s", want, line)
	}
}

func TestAKeyThatWasStoredAgainIsNotKept(t *testing.T) {
	seen := newTally(time.Second)
	seen.miss("stored again")

	if got := seen.kept([]string{"stayed", "stored again"}); got != 1 {
		t.Errorf("want 1 of the 2 keys to count as kept, got %d", got)
	}
}

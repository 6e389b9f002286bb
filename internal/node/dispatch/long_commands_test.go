package dispatch

import (
	"strconv"
	"strings"
	"testing"
)

func TestLongCommandsOnCollectionsStoppedTheLoop(t *testing.T) {
	n := withScripts(t, true, nil)
	var numbers []string
	for i := range 40_000 {
		numbers = append(numbers, strconv.Itoa(i))
	}
	for _, add := range []string{"ZADD z", "SADD s", "RPUSH l"} {
		run(t, n, 2, append(strings.Fields(add), numbers...)...)
	}

	for _, line := range []string{"ZRANGE z 0 99", "ZREMRANGEBYRANK z 0 99", "SINTERCARD 2 s s LIMIT 5", "LREM l -1 39999", "LPOS l 7"} {
		staysOnLoop(t, n, strings.Fields(line)...)
	}

	for _, line := range []string{
		"ZREMRANGEBYRANK z 0 4999", "ZMPOP 1 z MIN COUNT 5000", "ZUNIONSTORE d 1 z", "ZRANGESTORE d z 0 -1", "SINTERCARD 2 s s",
		"SMEMBERS s", "SRANDMEMBER s -9000", "SPOP s 9000", "LREM l 0 7", "LPOS l none", "LINSERT l AFTER none x", "LTRIM l 0 9",
	} {
		words := strings.Fields(line)
		if reply, done := onLoop(n, words...); done || reply != "" {
			t.Errorf("%s answers %.40q on the loop", line, reply)
		}
		run(t, n, 2, words...)
	}

	for line, want := range map[string]int64{"ZCARD z": 9900, "ZCARD d": 9900, "SCARD s": 31_000, "LLEN l": 10} {
		if got := run(t, n, 2, strings.Fields(line)...).Int; got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}
	if left := n.long.Load(); left != 0 {
		t.Errorf("%d commands still count as long", left)
	}
}

package exec

import (
	"bytes"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestCommandsAreToldByWhatAFalseMissCosts(t *testing.T) {
	eng, err := engine.New(engine.Options{MaxBytes: 16 << 20, NoBackground: true, Now: func() int64 { return 5_000_500 }})
	if err != nil {
		t.Fatal(err)
	}
	defer eng.Close()

	for want, lines := range map[MissCost][]string{
		MissIsFree: {"SET k v", "SET k v EX 5", "MSET k v", "DEL k", "GETDEL k", "HDEL k f", "EXPIRE k 0", "PEXPIRE k -1", "EXPIREAT k 5000",
			"PEXPIREAT k 5000500", "HEXPIRE k 0 FIELDS 1 f", "HEXPIREAT k 5000 FIELDS 1 f", "RING META k md -", "RING META k ms v T5 MS",
			"RING LATCH k", "SPUBLISH k message"},
		MissIsALoad: {"GET k", "TTL k", "HGETALL k", "OBJECT FREQ k", "GETEX k PXAT 1", "RING META k mg - v T30", "RING META k mg - N30", "RING META k me -"},
		MissIsWrong: {"SET k v NX", "SET k v XX", "SETNX k v", "GETSET k v", "INCR k", "HSET k f v", "RPUSH k v", "EXISTS k", "EVAL_RO s 1 k",
			"PERSIST k", "EXPIRE k 1", "EXPIRE k soon", "EXPIREAT k 5001", "PEXPIREAT k 5000501", "HEXPIRE k 1 FIELDS 1 f",
			"HPEXPIREAT k 5000501 FIELDS 1 f", "HPERSIST k FIELDS 1 f", "RING META k ms v ME", "RING META k ms v C7", "RING META k ma - N0"},
	} {
		for _, line := range lines {
			args := bytes.Fields([]byte(line))
			if got := CostOfMiss(eng, command.Lookup(args[0]), args); got != want {
				t.Errorf("%s: %v, want %v", line, got, want)
			}
		}
	}
}

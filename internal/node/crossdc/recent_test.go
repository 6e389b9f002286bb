package crossdc

import (
	"fmt"
	"testing"
)

func TestRecentKeysAreBoundedAndSayWhatTheyLack(t *testing.T) {
	r := recentKeys{limit: 4096}
	for i := range 10_000 {
		r.add(uint16(i%100), changedHere, fmt.Append(nil, "key:", i), false)
	}
	r.add(100, changedAtTwin, []byte("session:1"), true)

	if r.young.bytes > r.limit {
		t.Errorf("the keys take %d bytes, limit %d", r.young.bytes, r.limit)
	}

	r.pass(rememberFor)
	if _, complete := r.of(0); complete {
		t.Error("a slot whose keys did not fit counts as complete")
	}
	if keys, complete := r.of(100); !complete || (len(keys[changedAtTwin]) == 0) {
		t.Error("a declared key was not remembered beside ordinary ones that fill their room")
	}

	r.pass(rememberFor)
	if keys, complete := r.of(0); !complete || (len(keys[changedHere]) > 0) {
		t.Error("a slot's changes are still remembered after two generations")
	}
}

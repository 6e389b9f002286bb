package protect

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/testkit/lwwtest"
)

func TestTablesAreBounded(t *testing.T) {
	now := int64(1000)
	s := &Service{o: Options{Now: func() int64 { return now }}}
	r := &Rule{Rule: protection.Rule{}, collapse: 500, holdoff: 500, effects: new(effects), batches: new(batches)}
	for i := range maxDeletes + 1 {
		at := place{id: keyID(i), slot: uint16(i)}
		s.deleted(r, at, moment{at: now}, false)
		if i <= maxLoads {
			s.missed(new(Read), r, at, now)
		}
	}
	if s.loads.Load() != maxLoads || s.deletes.Load() != maxDeletes || r.overLimit.Load() != 1 || s.held(new(Read), r, place{id: maxLoads}, false, now).until != 0 {
		t.Errorf("%d loads, %d deletes, %d over the limit", s.loads.Load(), s.deletes.Load(), r.overLimit.Load())
	}
	now += 501
	s.Tick()
	if s.loads.Load() > maxLoads/2 || s.deletes.Load() != 0 || s.bulk.filter != nil {
		t.Errorf("%d loads and %d deletes are left", s.loads.Load(), s.deletes.Load())
	}
}

// The higher writer wins a tie, and a removal beats an older rule.
func TestRulesMergeAsReleased(t *testing.T) {
	lwwtest.Released(t, ruleSchema(), lwwtest.Sample{
		Ours:   `{"format":1,"rules":[{"keys":"k","rule":"k off","stamp":5,"writer":"a"},{"keys":"j","rule":"","stamp":3}]}`,
		Theirs: `{"format":1,"rules":[{"keys":"k","rule":"k early=on","stamp":5,"writer":"b","loads":7},{"keys":"j","rule":"j off","stamp":2}]}`,
		Merged: `{"format":1,"rules":[{"keys":"k","rule":"k early=on","stamp":5,"writer":"b","user":"","at_ms":0,"loads":7,"duplicates":0},` +
			`{"keys":"j","rule":"","stamp":3,"writer":"","user":"","at_ms":0,"loads":0,"duplicates":0}]}`,
		Digest: 0x201a9ca787633088, EmptyDigest: 0xaa7255349e952451,
	})
}

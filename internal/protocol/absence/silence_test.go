package absence

import (
	"testing"
	"time"
)

func TestRestartOfOneOfAMajorityMakesNoMinority(t *testing.T) {
	cut := time.Unix(1000, 0)
	now := cut.Add(time.Minute)
	silent := List{{Reason: Crashed, Silent: true, Since: cut}, {Reason: Crashed, Silent: true, Since: cut}}

	if !append(silent, Entry{Reason: Crashed, Since: cut.Add(-time.Minute)}).Outnumbers(2, now) {
		t.Error("two members beside two silent ones pass for a majority")
	}
	if append(silent, Entry{Reason: Crashed, Since: now}).Outnumbers(2, now) {
		t.Error("three of five became a minority when one of them restarted")
	}
}

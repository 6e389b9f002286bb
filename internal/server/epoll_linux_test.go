package server

import "testing"

func TestNoProcessorIsHeldWithoutPreemptionSignals(t *testing.T) {
	for setting, want := range map[string]bool{"": true, "gctrace=0,asyncpreemptoff=1": false, "asyncpreemptoff=1,asyncpreemptoff=0": true} {
		t.Setenv("GODEBUG", setting)
		var p poller
		if err := p.open(true); err != nil {
			t.Fatal(err)
		}
		if p.close(); p.hold != want {
			t.Errorf("GODEBUG=%s: hold is %v", setting, p.hold)
		}
	}
}

package main

import (
	"strings"
	"testing"
	"time"
)

func TestReportHasWhatItTakesToDebug(t *testing.T) {
	noon := time.Date(2020, 1, 1, 12, 0, 0, 0, time.UTC)
	r := &report{clock: clock{noon}, fault: testFault(), evidence: []string{"node 1 lag_ms:1900"}}

	// The login lies in an earlier round.
	twice := newKeyCase("sess:1")
	new(report{fault: testFault()}).hear(twice, parseHistory(t, "1 write v1 ok"))
	r.hear(twice, parseHistory(t, "101 read failed; 121 read absent; 122 write v2 ok; 123 read absent"))
	r.hear(newKeyCase("sess:2"), parseHistory(t, "1 write v1 ok; 98 write v2 ok; 107 read v1"))
	r.hear(newKeyCase("sess:3"), parseHistory(t, "1 write v1 ok; 121 read v1"))

	text := strings.Join(strings.Fields(r.text()), " ")
	for _, want := range []string{
		"replaced after 6.0s, whole 10.0s after its return: HARM: lost 1; LAGS of replication to explain: 1, up to 1.999s",
		"12:00:01.000 -99.000s 1.0ms to node 1 SET v1 1h0m0s stored 12:01:40.000 +0.000s ---- unplug of node 1 begins",
		"12:02:00.000 +20.000s ---- it is brought back 12:02:01.000 +21.000s 1.0ms to node 1 GET 1h0m0s absent <==== lost",
		"lag of at least 1.999s before fault 1",
		"node 1 lag_ms:1900",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, r.text())
		}
	}
	if strings.Contains(text, "sess:3") {
		t.Error("the report names a key without a finding")
	}

	// The sum passes through a file from the process in the namespace to the one that prints it.
	folder := t.TempDir()
	sum := r.sum()
	must(t, sum.save(folder))
	loaded, err := loadTally(folder)
	must(t, err)

	sum.add(loaded)
	if sum.Faults != 2 || sum.Harmful != 2 || sum.Harm[lost] != 2 || sum.Lags != 2 || sum.Failed != 2 {
		t.Errorf("twice that round is %+v", sum)
	}
}

func TestHarmWithTwoMachinesOutIsCountedApart(t *testing.T) {
	var total tally
	for _, twoOut := range []bool{false, true} {
		r := &report{fault: testFault()}
		r.fault.move.kind = rollout
		r.fault.inMove = true
		r.fault.twoOut = twoOut
		r.hear(newKeyCase("sess:1"), parseHistory(t, "1 write v1 ok; 121 read absent"))
		total.add(r.sum())
	}

	var out strings.Builder
	total.print(&out)
	text := strings.Join(strings.Fields(out.String()), " ")
	if want := "in a rollout 1 1 two machines out 1 1 1 of 1 faults of one machine did harm; 1 began in a move"; !strings.Contains(text, want) || (total.Harm[lost] != 1) {
		t.Errorf("want %q and one lost key in:\n%s", want, &out)
	}
}

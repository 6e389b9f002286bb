package server

import "testing"

func TestOnlyAShortCommandWithNothingAroundItHasArrivedAlone(t *testing.T) {
	for _, c := range []struct {
		name        string
		bytes, size int
		backlog     bool
		resumes     bool
		want        bool
	}{
		{name: "a whole pass", bytes: 30, size: 30, want: true},
		{name: "a part of a pipeline", bytes: 60, size: 30},
		{name: "a long one", bytes: maxLoneBytes + 1, size: maxLoneBytes + 1},
		{name: "the rest of an earlier pass", bytes: 30, size: 30, backlog: true},
		{name: "behind one that has waited", bytes: 30, size: 30, resumes: true},
	} {
		var lone loneCommand
		lone.begin(1000, false)
		if !c.backlog {
			lone.drained()
		}

		lone.begin(c.bytes, c.resumes)
		lone.command(c.size)
		if lone.alone != c.want {
			t.Errorf("%s: alone is %v, want %v", c.name, lone.alone, c.want)
		}
	}
}

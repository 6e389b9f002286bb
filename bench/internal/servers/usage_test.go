package servers

import "testing"

func TestParseRSS(t *testing.T) {
	if n, err := parseRSS("Name:\tx\nVmRSS:\t    1024 kB\nThreads: 1\n"); err != nil || n != 1<<20 {
		t.Errorf("parseRSS = %d, %v", n, err)
	}
}

package compat

import (
	"cmp"
	"os"
	"strconv"
	"testing"
	"time"
)

// diffSeed is where the random histories begin: the same in each run, so that what one
// run has shown another one shows too. RINGCACHE_DIFF_SEED gives another number, or
// "random" for histories that nobody has seen.
func diffSeed(t *testing.T) uint64 {
	t.Helper()
	switch s := os.Getenv("RINGCACHE_DIFF_SEED"); s {
	case "":
		return 1
	case "random":
		return uint64(time.Now().UnixNano())
	default:
		n, err := strconv.ParseUint(s, 10, 64)
		if err != nil {
			t.Fatalf("RINGCACHE_DIFF_SEED: %v", err)
		}
		return n
	}
}

// historyLength is RINGCACHE_DIFF_COMMANDS, or else usual, or a tenth of it with -short.
func historyLength(t *testing.T, usual int) int {
	if testing.Short() {
		usual /= 10
	}
	n, err := strconv.Atoi(cmp.Or(os.Getenv("RINGCACHE_DIFF_COMMANDS"), strconv.Itoa(usual)))
	if err != nil {
		t.Fatalf("RINGCACHE_DIFF_COMMANDS: %v", err)
	}
	return n
}

//go:build integration

package upgrade

import (
	"testing"
)

func oldBinary(t *testing.T, commit string) string {
	t.Helper()
	nightlyUnlessLatest(t, commit)

	return buildRelease(t, commit)
}

// fromLatestAnd runs a trial with the last release, and with the earlier one that it was written for.
func fromLatestAnd(t *testing.T, earlier string, trial func(t *testing.T, old string)) {
	t.Parallel() // most of it is waiting

	for _, commit := range []string{latest, earlier} {
		t.Run(commit, func(t *testing.T) { trial(t, oldBinary(t, commit)) })
	}
}

//go:build !invariant

package handoff

const invariants = false

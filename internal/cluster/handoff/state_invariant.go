//go:build invariant

package handoff

func init() { strict = true }

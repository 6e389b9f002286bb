//go:build !linux

package engine

// allocate cannot take room ahead of the write here, so a full disk shows only then.
func (af *arenaFile) allocate(at, n int64) error { return nil }

// punch concerns files in memory, which only Linux has.
func (af *arenaFile) punch(at, n int64) {}

// checkRoom is likewise asked only about files in memory.
func (af *arenaFile) checkRoom(size int64) error { return nil }

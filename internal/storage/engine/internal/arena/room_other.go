//go:build !linux

package arena

// Allocate cannot take room ahead of the write here, so a full disk shows only then.
func (af *File) Allocate(at, n int64) error { return nil }

// Punch concerns files in memory, which only Linux has.
func (af *File) Punch(at, n int64) {}

// CheckRoom is likewise asked only about files in memory.
func (af *File) CheckRoom(size int64) error { return nil }

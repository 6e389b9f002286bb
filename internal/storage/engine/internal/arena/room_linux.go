package arena

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Allocate takes room in the file system for n bytes of the file from an offset on. Where that
// cannot be done ahead of the write, it only looks whether there is room for all of them.
func (af *File) Allocate(at, n int64) error {
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = unix.Fallocate(int(af.Fd()), 0, at, n)
	}
	if errors.Is(err, unix.EOPNOTSUPP) {
		return af.CheckRoom(at + n)
	}
	return err
}

// CheckRoom fails if the file system says that the file cannot grow to a size.
func (af *File) CheckRoom(size int64) error {
	var fs unix.Statfs_t
	var st unix.Stat_t
	if unix.Fstatfs(int(af.Fd()), &fs) != nil || unix.Fstat(int(af.Fd()), &st) != nil || fs.Blocks == 0 {
		return nil // it does not tell, or has no limit
	}
	if int64(fs.Bavail)*int64(fs.Bsize)+int64(st.Blocks)*512 < size {
		return unix.ENOSPC
	}
	return nil
}

// Punch gives n bytes of a file in memory back to the system; they read as zeros afterwards.
func (af *File) Punch(at, n int64) {
	if af.Live && n > 0 {
		// If it fails the memory stays taken until the file is cut.
		_ = unix.Fallocate(int(af.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at, n)
	}
}

//go:build unix

package cli

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// createWith gives new sockets these permissions, until restore is called. It affects the whole process.
func createWith(perm fs.FileMode) (restore func()) {
	before := syscall.Umask(int(fs.ModePerm &^ perm))
	return func() { syscall.Umask(before) }
}

// ownSession frees a child from the terminal.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// lockedByOther tries to lock a file until it is closed. A file system without locks has no other holder.
func lockedByOther(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == syscall.EWOULDBLOCK
}

// deviceAndInode names an open file as JOURNAL_STREAM does; "" if that fails.
func deviceAndInode(f *os.File) string {
	info, err := f.Stat()
	if err != nil {
		return ""
	}

	st := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino)
}

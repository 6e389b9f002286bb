package entrypoint

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxSecret is above what the server accepts, so that it refuses a file that was cut off here.
const maxSecret = 2 << 20

// giveAway makes a user the owner of a directory and its content, as far as it can, and returns the first
// fault. It follows no link, since the server's user may have made one.
func giveAway(dir string, user int) (first error) {
	if os.Getenv("SKIP_FIX_PERMS") != "" {
		return nil
	}

	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()

	err = fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, unreadable error) error {
		info, err := root.Lstat(path)
		if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != user {
			err = root.Lchown(path, user, -1)
		}
		first = cmp.Or(first, unreadable, err)
		return nil
	})
	return cmp.Or(first, err)
}

// become changes the user last, since that ends the right to change the groups.
func become(user, group int) error {
	if err := syscall.Setgroups(nil); err != nil {
		return err
	}
	if err := syscall.Setgid(group); err != nil {
		return err
	}
	return syscall.Setuid(user)
}

// BecomeOwnerOf makes this process that of a file's user and group, for good. It needs root.
func BecomeOwnerOf(path string) error {
	var info syscall.Stat_t
	if err := syscall.Stat(path, &info); err != nil {
		return err
	}

	return become(int(info.Uid), int(info.Gid))
}

// inheritedCopy copies a file into memory that stays open in the next program. The path that it returns
// has this process's number, not "self", since other processes read it too.
func inheritedCopy(from *os.File) (path string, err error) {
	process, err := os.Readlink("/proc/self")
	if err != nil {
		return "", err
	}
	content, err := io.ReadAll(io.LimitReader(from, maxSecret))
	if err != nil {
		return "", err
	}

	fd, err := unix.MemfdCreate("secret", 0)
	if err != nil {
		return "", err
	}
	if n, err := unix.Write(fd, content); n != len(content) {
		return "", cmp.Or(err, io.ErrShortWrite)
	}

	return fmt.Sprintf("/proc/%s/fd/%d", process, fd), nil
}

func execute(program string, args []string) error { return syscall.Exec(program, args, os.Environ()) }

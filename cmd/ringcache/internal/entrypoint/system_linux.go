package entrypoint

import (
	"cmp"
	"io/fs"
	"os"
	"syscall"
)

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
func become(user int) error {
	if err := syscall.Setgroups(nil); err != nil {
		return err
	}
	if err := syscall.Setgid(user); err != nil {
		return err
	}
	return syscall.Setuid(user)
}

func execute(program string, args []string) error { return syscall.Exec(program, args, os.Environ()) }

package textfile

import (
	"errors"
	"os"
	"path/filepath"
)

// Replace writes a file under another name and renames it, so that a crash or a power
// failure leaves the old content or the new, never a part.
func Replace(path string, text []byte) error { return ReplaceWithMode(path, text, 0o600) }

// ReplaceWithMode is Replace for a file that others may read.
func ReplaceWithMode(path string, text []byte, mode os.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails once it was renamed

	_, err = f.Write(text)
	if mode != 0o600 {
		err = errors.Join(err, f.Chmod(mode))
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}

	return os.Rename(f.Name(), path)
}

// CreatePrivate is os.Create for content that only this user may read. A file that exists loses its wider
// permissions, but a device such as /dev/stdout keeps them.
func CreatePrivate(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}

	info, err := f.Stat()
	if (err == nil) && info.Mode().IsRegular() && (info.Mode().Perm() != 0o600) {
		err = f.Chmod(0o600)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}

	return f, nil
}

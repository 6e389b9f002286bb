package entrypoint

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

// Compose mounts a secret with the owner and mode that it has on the host, often closed to the server's user.
// So root opens the files that the container's variables and flags name. It does not open those of a
// redis.conf: the server's user may be able to write that, and so could have any file read.

// secretFile is the open file of a secret.
type secretFile struct {
	file   *os.File
	rename func(path string) error // makes the variable or flag name another file
}

// openSecrets opens what it can; the server reports the rest. A rename may change args.
func openSecrets(args []string) (secrets []secretFile) {
	add := func(path string, rename func(string) error) {
		if info, err := os.Stat(path); (err != nil) || !info.Mode().IsRegular() { // opening a pipe could wait
			return
		}
		if f, err := os.Open(path); err == nil {
			secrets = append(secrets, secretFile{f, rename})
		}
	}

	for _, key := range config.Keys() {
		if !key.Secret {
			continue
		}

		key = config.FileKey(key)
		add(os.Getenv(key.Env()), func(path string) error { return os.Setenv(key.Env(), path) })

		for i := range args {
			if before, ok := beforePath(args, i, "--"+key.Name); ok {
				add(args[i][len(before):], func(path string) error {
					args[i] = before + path
					return nil
				})
			}
		}
	}

	return secrets
}

// beforePath reports whether an argument ends with the value of a flag, and returns what precedes the value.
func beforePath(args []string, i int, flag string) (string, bool) {
	for _, joined := range []string{flag + "=", flag + " "} {
		if strings.HasPrefix(args[i], joined) {
			return joined, true
		}
	}

	return "", (i > 0) && (args[i-1] == flag)
}

// passOn gives the server a copy, if this user cannot open the file. Otherwise the server reads the file
// itself, and so sees a change at a restart in place.
func (s secretFile) passOn() error {
	defer s.file.Close()

	own, err := os.Open(s.file.Name())
	if err == nil {
		return own.Close()
	}
	if !errors.Is(err, fs.ErrPermission) {
		return nil // the server reports it
	}

	path, err := inheritedCopy(s.file)
	if err != nil {
		return fmt.Errorf("%s was not passed on to user %d: %w; let that user read it", s.file.Name(), redisUser, err)
	}
	return s.rename(path)
}

// Package entrypoint owns what the start script of Redis's image does: it completes the command, gives the
// volume and the secrets to Redis's user, and becomes that user.
//
// It never runs beside a node: Run ends by executing the command. Nothing else in the binary makes
// privileged system calls.
package entrypoint

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

const (
	// Name is the name under which the program is the entry point. Services that call Redis's script
	// themselves keep working.
	Name = "docker-entrypoint.sh"

	redisUser = 999
	volume    = "/data"
)

// Run executes a container's command. It returns only if that fails.
func Run(args []string, warnings io.Writer) error {
	args, isServer := complete(args, os.Getenv(config.ExtraFlagsVariable))
	program, err := exec.LookPath(args[0])
	if err != nil {
		name, _, _ := strings.Cut(args[0], " ") // a password may follow
		return fmt.Errorf("this image has no program %q, only redis-server, redis-cli, ringcache, sh, cat and grep; give each flag as a word of the command", name)
	}

	// Many services drop capabilities, and Redis's image starts all the same.
	if isServer && os.Getuid() == 0 && os.Getenv("SKIP_DROP_PRIVS") == "" {
		secrets := openSecrets(args)

		if err := giveAway(volume, redisUser); err != nil {
			fmt.Fprintf(warnings, "ringcache: not all of %s was given to user %d: %v\n", volume, redisUser, err)
		}
		if err := become(redisUser, redisUser); err != nil {
			fmt.Fprintf(warnings, "ringcache: the server runs as root, since it cannot become user %d: %v\n", redisUser, err)
		}

		for _, secret := range secrets {
			if err := secret.passOn(); err != nil {
				fmt.Fprintln(warnings, "ringcache:", err)
			}
		}
	}

	if err := os.Unsetenv(config.ExtraFlagsVariable); err != nil {
		return err
	}
	return execute(program, args)
}

// complete takes nothing, flags or a redis.conf as the arguments of redis-server.
func complete(args []string, extraFlags string) (command []string, isServer bool) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.HasSuffix(args[0], ".conf") {
		args = slices.Concat([]string{"redis-server"}, args)
	}

	if name := filepath.Base(args[0]); name != "redis-server" && name != "valkey-server" {
		return args, false
	}
	return slices.Concat(args, strings.Fields(extraFlags)), true
}

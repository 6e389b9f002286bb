package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// This file has what other programs see of a redis-server from outside: its version, the line that
// says that it is ready, and its entry in the process list.

// printRedisVersion puts the version that INFO reports first, since installers take the first number.
func printRedisVersion(out io.Writer, own versionInfo) error {
	_, err := fmt.Fprintf(out, "Redis server v=%s sha=00000000:0 malloc=go bits=%d build=0 ringcache version %s\n", redisVersion(), strconv.IntSize, own.Version)
	return err
}

func redisVersion() string {
	return cmp.Or(os.Getenv(setting.EnvPrefix+"REDIS_VERSION"), setting.Values{}.WithDefaults().Version)
}

// sayReadyAsRedis prints the line that launchers wait for, in the output or in the log file.
func sayReadyAsRedis(out io.Writer, c *config.Config) {
	const ready = "* Ready to accept connections"

	transport := "tcp"
	if c.Redis.Listening.NoTCP {
		transport = "unix"
	} else if c.Options.TLSCert != "" {
		transport = "tls"
	}

	fmt.Fprintf(out, "%d:M %s %s %s\n", os.Getpid(), time.Now().Format("02 Jan 2006 15:04:05.000"), ready, transport)
	if c.LogFile != "" {
		c.Options.Logger.Info(ready + " " + transport)
	}
}

// hideRedisSecrets takes the passwords among Redis's flags out of the process list. The other arguments
// stay, since `ringcache health` reads them there. Nothing may have kept a part of os.Args before.
func hideRedisSecrets(root *cobra.Command) {
	isRedisFlag := func(arg string) bool { return strings.HasPrefix(arg, "--"+directiveFlag+"=") }
	if runtime.GOOS != "linux" || !slices.ContainsFunc(commandLine(root, os.Args), isRedisFlag) {
		return
	}

	// The strings of os.Args are the very memory that the kernel shows. The program goes on with copies.
	shown := slices.Clone(os.Args)
	for i, arg := range shown {
		os.Args[i] = strings.Clone(arg)
	}

	for _, secret := range secretsAmong(shown) {
		copy(unsafe.Slice(unsafe.StringData(secret), len(secret)), strings.Repeat("x", len(secret)))
	}
}

// secretsAmong returns the substrings of a command line that are values of flags with secrets.
func secretsAmong(args []string) (secrets []string) {
	flags := []string{"--requirepass", "--masterauth", "--primaryauth", "--user", "--tls-key-file-pass", "--tls-client-key-file-pass"}
	for _, key := range config.Keys() {
		if key.Secret {
			flags = append(flags, "--"+key.Name)
		}
	}

	for i, arg := range args {
		end := strings.IndexAny(arg+"=", "= ")
		name := strings.ToLower(arg[:end])

		switch {
		case !slices.Contains(flags, name):
		case end < len(arg):
			secrets = append(secrets, arg[end+1:])
		case name == "--user":
			_, rest := cutDirective(args[i:])
			secrets = append(secrets, args[i+1:len(args)-len(rest)]...)
		case i+1 < len(args):
			secrets = append(secrets, args[i+1])
		}
	}
	return secrets
}

package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// This file has what other programs see of a redis-server from outside: its version, and the line
// that says that it is ready.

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

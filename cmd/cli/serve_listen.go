package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/inplace"
	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
)

// listenForClients opens the sockets of a node, the data port first. After an error the process
// ends, which closes them.
func listenForClients(c *config.Config, self *inplace.Process) (all []net.Listener, err error) {
	if inherited := self.ClientListeners(); len(inherited) > 0 {
		return inherited, nil
	}

	binds := c.Redis.Listening.Binds
	if len(binds) == 0 && !c.Redis.Listening.NoTCP {
		binds = []redisconf.Bind{{Network: "tcp", Addr: c.Options.Addr}}
	}
	for i, b := range binds {
		ln, err := net.Listen(b.Network, b.Addr)
		absent := errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)
		lastChance := len(all) == 0 && i == len(binds)-1
		switch {
		case err == nil:
			all = append(all, ln)
		case absent && b.Optional && !lastChance:
			c.Options.Logger.Info("an optional address of bind is not available", "addr", b.Addr)
		case absent:
			return nil, fmt.Errorf("cannot listen on %s: %w; choose an address that this machine has", b.Addr, err)
		default:
			return nil, fmt.Errorf("cannot listen on %s: %w; stop what uses the port (ss -ltnp shows it) or choose another addr", b.Addr, err)
		}
	}
	if c.UnixSocket == "" {
		return all, nil
	}

	ln, err := listenUnix(c.UnixSocket, c.UnixSocketPerm)
	if err != nil {
		return nil, fmt.Errorf("unixsocket: %w; choose a path that is not in use, in a directory that this user can write", err)
	}
	return append(all, ln), nil
}

// listenUnix replaces a socket that a crash has left, but neither one in use nor another file.
func listenUnix(path string, perm fs.FileMode) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		conn, err := net.DialTimeout("unix", path, time.Second)
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			_ = os.Remove(path) // if it stays, listening fails
		}
	}

	if perm != 0 {
		defer createWith(perm)() // a later chmod would leave a moment in which others can connect
	}
	ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}

	ln.SetUnlinkOnClose(false) // event loops and the next binary go on with duplicates
	return ln, nil
}

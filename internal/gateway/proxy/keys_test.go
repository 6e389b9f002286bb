package proxy

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// joinSlowly stores keys, and calls ask again and again while the node d joins, until it returns false.
func (s *site) joinSlowly(keys int, ask func() bool) {
	s.dial(s.proxy("filling", Options{}).Addr()).want("MSET"+numbered(" k%d v", keys/2)+numbered(" {tag}%d v", keys/2), "OK")

	// For this time after each agreement, nobody serves its slots.
	for _, giver := range []string{"a", "b", "c"} {
		s.Net.Distance(giver, "d", 10*time.Millisecond)
	}
	joined := make(chan struct{})
	go func() {
		defer close(joined)
		s.Add("d", "a")
	}()

	end := time.Now().Add(3 * time.Second)
	for time.Now().Before(end) && ask() {
		time.Sleep(7 * time.Millisecond)
	}

	<-joined
	if got := s.dial("d:7001").do("DBSIZE"); got == "0" {
		s.t.Error("d has no keys, want some to have moved while they were listed")
	}
}

// withLimitedUsers gives a node users who may not SCAN. Each is named for the one command that it may run.
func withLimitedUsers(o *node.Options) {
	o.Users = []string{"keys on >pw ~* +keys", "dbsize on >pw ~* +dbsize"}
}

func TestKEYSListsEveryKeyOnceWhileANodeJoins(t *testing.T) {
	const keys = 2000

	for user, password := range map[string]string{"": "", "keys": "pw"} {
		t.Run("user "+user, func(t *testing.T) {
			withSite(t, withLimitedUsers, func(t *testing.T, s *site) {
				p := s.proxy("proxy", Options{ClientAuth: user != ""})
				c := s.dialAs(p.Addr(), user, password)

				s.joinSlowly(keys, func() bool {
					reply := c.do("KEYS *")
					listed := len(strings.Fields(reply))
					if listed != keys {
						t.Errorf("KEYS lists %d keys (%.80q), want %d", listed, reply, keys)
					}

					return listed == keys
				})
			})
		})
	}
}

func TestDBSIZECountsEveryKeyOnceAndSoonWhileANodeJoins(t *testing.T) {
	const keys = 2000

	for user, password := range map[string]string{"": "", "dbsize": "pw"} {
		t.Run("user "+user, func(t *testing.T) {
			withSite(t, withLimitedUsers, func(t *testing.T, s *site) {
				p := s.proxy("proxy", Options{ClientAuth: user != "", Timeout: unstated})
				c := s.dialAs(p.Addr(), user, password)

				var longest time.Duration
				s.joinSlowly(keys, func() bool {
					began := time.Now()
					reply := c.do("DBSIZE")
					longest = max(longest, time.Since(began))
					if reply != strconv.Itoa(keys) {
						t.Errorf("DBSIZE is %s, want %d", reply, keys)
					}

					return reply == strconv.Itoa(keys)
				})

				if longest > time.Second {
					t.Errorf("a DBSIZE took %v, want it to wait for no more than a handover", longest)
				}
			})
		})
	}
}

// A node of 0.3.0 refuses SLOTSONLY to a user who may not SCAN. Here a slot moves between the replies of the two nodes.
func TestRefusalToTellSlotsDoesNotMakeAListComplete(t *testing.T) {
	t.Parallel()

	for _, c := range []struct{ command, none, one, want string }{
		{"KEYS *", "*0", "*1\r\n$1\r\nk", "[k]"},
		{"DBSIZE", ":0", ":1", "1"},
	} {
		var nodes atomic.Pointer[scripted]
		var listings atomic.Int32

		nodes.Store(startScripted(t, func(node int, line string) string {
			moved := listings.Load() > 0

			switch {
			case strings.HasPrefix(line, "RING"), strings.HasPrefix(line, "SCAN"):
				return "-NOPERM this user has no permissions to run this command"
			case strings.HasPrefix(line, "CLUSTER") && moved:
				const slots = "\r\n*3\r\n:%d\r\n:%d\r\n*2\r\n+127.0.0.1\r\n:%s"
				port := func(node int) string { return strings.TrimPrefix(nodes.Load().addrs[node], "127.0.0.1:") }

				return fmt.Sprintf("*2"+slots+slots, 0, 8190, port(0), 8191, 16383, port(1))
			case line != c.command:
				return ""
			case (node == 1) && (listings.Add(1) > 1):
				return c.one
			}

			return c.none
		}))

		dial(t, startProxy(t, Options{}, nodes.Load().addrs[0]).Addr()).want(c.command, c.want)
	}
}

// The first node says that it serves the slots of the second too, or that nobody serves some.
func TestDBSIZEFailsWithinItsTimeoutUnlessEachSlotHasOneOwner(t *testing.T) {
	t.Parallel()

	const timeout = 300 * time.Millisecond
	half := strings.Repeat("\xff", 1024)
	none := strings.Repeat("\x00", 1024)

	for _, first := range []string{half + half, none + none} {
		nodes := startScripted(t, func(node int, line string) string {
			switch {
			case strings.HasPrefix(line, "RING"):
				return "-NOPERM this user has no permissions to run this command"
			case line == "DBSIZE":
				return ":1"
			case line == "SCAN 0 SLOTSONLY":
				return "$2048\r\n" + []string{first, none + half}[node]
			}

			return ""
		})
		c := dial(t, startProxy(t, Options{Timeout: timeout}, nodes.addrs[0]).Addr())

		began := time.Now()
		c.want("DBSIZE", "-...")
		if took := time.Since(began); took >= (relistFor-1)*timeout {
			t.Errorf("DBSIZE took %v to fail, with a timeout of %v", took, timeout)
		}
	}
}

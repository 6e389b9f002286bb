package server

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// withoutFar is a node that does not have the shard channel "far".
type withoutFar struct{ *fakeNode }

func (withoutFar) KeepsShards(args [][]byte) string {
	if string(args[1]) == "far" {
		return "MOVED 1 other:7001"
	}

	return ""
}

func TestShardSubscriberStayedDeafOnAnOpenConnection(t *testing.T) {
	// At "move", the channels that begin with a leave the node.
	for story, closes := range map[string]bool{
		"SSUBSCRIBE a; move":                                           true,
		"HELLO 3; SSUBSCRIBE a; move; PING":                            true,
		"SSUBSCRIBE a1; SSUBSCRIBE a2; move":                           true,
		"CLIENT SETINFO LIB-NAME go-redis(,go1); SSUBSCRIBE far; PING": true,
		"SSUBSCRIBE a; SSUBSCRIBE b; move":                             false,
		"SUBSCRIBE news; SSUBSCRIBE a; move":                           false,
		"SSUBSCRIBE b; SSUBSCRIBE far":                                 false,
		"SSUBSCRIBE a; move; SSUBSCRIBE b":                             false,
		"SSUBSCRIBE a; move; GET k":                                    false,
		"SSUBSCRIBE a; SUNSUBSCRIBE a; move":                           false,
		"HELLO 3; SSUBSCRIBE a; GET k; move; PING":                     false,
		"HELLO 3; CLIENT TRACKING ON; SSUBSCRIBE a; move":              false,
		"CLIENT SETINFO LIB-NAME rueidis; SSUBSCRIBE a; move":          false,
	} {
		synctest.Test(t, func(t *testing.T) {
			ln := newMemListener()
			s, _ := start(t, Options{Listener: ln, Handler: withoutFar{newFakeNode()}})
			defer s.Close()

			c := ln.dial(t, local)
			go io.Copy(io.Discard, c.Conn) // ends with the server

			for step := range strings.SplitSeq(story, "; ") {
				if step == "move" {
					s.LeaveShards(func(name string) bool { return name[0] == 'a' })
				} else if _, err := io.WriteString(c.Conn, step+"\r\n"); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}

			await.Sleep(t.Context(), 5*graceAfterRedirect)
			if closed := len(s.snapshot()) == 0; closed != closes {
				t.Errorf("%s: closed is %v", story, closed)
			}
		})
	}
}

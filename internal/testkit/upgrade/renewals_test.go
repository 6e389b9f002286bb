//go:build integration

package upgrade

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

const (
	sessionCount = 900

	// A session begins with loginTTL, and each visit gives it renewedTTL. So a lost renewal shows without a wait.
	loginTTL   = time.Hour
	renewedTTL = 3 * time.Hour
)

// session is what the application knows of one key.
type session struct {
	value   string // "" once it has ended
	renewed bool
}

// application has users who renew, change and end their sessions.
type application struct {
	t        *testing.T
	sessions [sessionCount]session
	visits   int
}

func sessionKey(number int) string { return fmt.Sprint("sess:", number) }

// logIn begins all sessions.
func logIn(t *testing.T, addr string) *application {
	a := &application{t: t}

	var logins [][]any
	for number := range a.sessions {
		logins = append(logins, a.store(number))
	}
	a.doAll(addr, logins)

	return a
}

// doAll connects only for one batch, since a stopping node would wait for a client.
func (a *application) doAll(addr string, commands [][]any) []client.Reply {
	c := connect(a.t, addr)
	defer c.Close()

	replies := c.DoAll(a.t.Context(), commands...)
	for _, reply := range replies {
		must(a.t, reply.Err)
	}

	return replies
}

// store gives a session a new value, and returns the command that tells the cache.
func (a *application) store(number int) []any {
	value := fmt.Sprint("session ", number, " as of visit ", a.visits)
	a.sessions[number] = session{value: value}

	return []any{"SET", sessionKey(number), value, "PX", loginTTL.Milliseconds()}
}

// renew wants every session with its value and its last renewal, and none that has ended.
func (a *application) renew(addr, when string) {
	a.t.Helper()

	var commands [][]any
	for number := range a.sessions {
		commands = append(commands, []any{"PTTL", sessionKey(number)}, []any{"GETEX", sessionKey(number), "PX", renewedTTL.Milliseconds()})
	}
	replies := a.doAll(addr, commands)

	var wrong []string
	for number, want := range a.sessions {
		ttl, err := replies[2*number].Value.Int()
		must(a.t, err)

		got := session{value: string(replies[2*number+1].Value.Bytes()), renewed: ttl > loginTTL.Milliseconds()}
		if got != want {
			wrong = append(wrong, fmt.Sprintf("%s is %+v, want %+v", sessionKey(number), got, want))
		}
		a.sessions[number].renewed = want.value != ""
	}

	if len(wrong) > 0 {
		a.t.Fatalf("%s, %d sessions are wrong:\n%s", when, len(wrong), strings.Join(wrong[:min(5, len(wrong))], "\n"))
	}
}

// visit renews all sessions. It then ends a few and writes a few, others each time; the latter may be new logins.
func (a *application) visit(addr, when string) {
	a.t.Helper()

	a.renew(addr, when)
	a.visits++

	var commands [][]any
	for number := range a.sessions {
		switch (number + a.visits) % 23 {
		case 0:
			a.sessions[number] = session{}
			commands = append(commands, []any{"DEL", sessionKey(number)})
		case 5, 11:
			commands = append(commands, a.store(number))
		}
	}
	a.doAll(addr, commands)
}

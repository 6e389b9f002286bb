package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// Rules that change act on sessions that are connected, and a user who is deleted
// is cut off.
func TestRulesActAtOnce(t *testing.T) {
	s, _ := start(t, Options{Users: []string{"a on >p ~* +@all &news"}})
	admin, a, b := dial(t, s), dial(t, s), dial(t, s)
	a.ask("AUTH a p\r\nGET k", "OK", "(null)")
	b.ask("AUTH a p\r\nPING", "OK", "PONG")
	admin.ask("ACL SETUSER a -get", "OK")
	a.ask("GET k\r\nACL WHOAMI", "-NOPERM this user has no permissions to run the 'get' command", "a")
	admin.ask("ACL SETUSER a off", "OK")
	a.ask("PING", "PONG") // who is in stays in, as in Redis
	dial(t, s).ask("AUTH a p", "-"+errWrongPass)
	admin.ask("ACL DELUSER a nosuch", "1")
	a.ended()
	b.ended()
	admin.ask("ACL USERS", "[default]")
	// A user who deletes himself gets his reply.
	admin.ask("ACL SETUSER me on nopass ~* +@all\r\nAUTH me x\r\nACL DELUSER me", "OK", "OK", "1")
	admin.ended()
}

// A session whose subscription is no longer allowed is cut off; others are not.
func TestSubscribersLoseTheirChannels(t *testing.T) {
	s, _ := start(t, Options{Users: []string{"a on nopass +@all &news &sport* &b*"}})
	admin, a, b, p := dial(t, s), dial(t, s), dial(t, s), dial(t, s)
	a.ask("AUTH a x\r\nSUBSCRIBE other", "OK", "-"+noPerm+"access one of the channels used as arguments")
	a.ask("SUBSCRIBE news", "[subscribe news 1]")
	b.ask("AUTH a x\r\nSUBSCRIBE sport1", "OK", "[subscribe sport1 1]")
	p.ask("AUTH a x\r\nPSUBSCRIBE b1*\r\nPSUBSCRIBE b*", "OK", "-"+noPerm+"access one of the channels used as arguments", "[psubscribe b* 1]")
	admin.ask("ACL SETUSER a resetchannels &sport*", "OK")
	a.ended()
	p.ended()
	b.ask("UNSUBSCRIBE", "[unsubscribe sport1 0]")
}

func TestACLFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.acl")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := New(Options{Handler: newFakeNode(), ACLFile: path}); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("a file that is not there: %v", err)
	}
	write("user a on nopass +nosuch\n")
	if _, err := New(Options{Handler: newFakeNode(), ACLFile: path}); err == nil || !strings.Contains(err.Error(), path+":1: '+nosuch'") {
		t.Errorf("a file with a fault: %v", err)
	}
	write("user a on nopass +@all ~*\nuser default on >secret ~* &* +@all\n")
	s, _ := start(t, Options{ACLFile: path, Password: "replaced"})
	admin, a := dial(t, s), dial(t, s)
	admin.ask("PING\r\nAUTH replaced\r\nAUTH secret", "-NOAUTH Authentication required.", "-"+errWrongPass, "OK")
	a.ask("AUTH a x", "OK")
	admin.ask("ACL SETUSER b on >b\r\nACL SAVE", "OK", "OK")
	text, err := os.ReadFile(path)
	if err != nil || strings.Count(string(text), "\n") != 3 || !strings.Contains(string(text), "user b on #") {
		t.Errorf("saved %q, %v", text, err)
	}
	if files, _ := os.ReadDir(filepath.Dir(path)); len(files) != 1 {
		t.Errorf("files beside it: %v", files)
	}
	write("user c on\nfoo\n")
	admin.ask("ACL LOAD", "-ERR "+path+":2: should start with user keyword followed by the username. WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	admin.ask("ACL USERS", "[a b default]")
	write("user c on\n")
	admin.ask("ACL LOAD\r\nACL USERS", "OK", "[c default]")
	a.ended()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	admin.send("ACL LOAD\r\n")
	if v, err := admin.value(); err != nil || !strings.Contains(v.Text(), "no such file") {
		t.Errorf("without the file: %v, %v", v.Text(), err)
	}
}

// What decides about scripts refuses by the user's rules and keeps a log of it; a
// user with all rights has nothing that decides.
func TestGuard(t *testing.T) {
	s, _ := start(t, Options{Users: []string{"a on nopass +@all -del ~k &c"}})
	c := dial(t, s)
	c.ask("PING", "PONG")
	session := func() (out *Session) {
		s.EachSession(func(x *Session) bool {
			out = x
			return false
		})
		return out
	}()
	if session.Guard() != nil {
		t.Error("a user with all rights is guarded")
	}
	c.ask("AUTH a x", "OK")
	guard := session.Guard()
	check := func(line, want string) {
		t.Helper()
		var args [][]byte
		for _, w := range strings.Fields(line) {
			args = append(args, []byte(w))
		}
		if got := guard(command.Lookup(args[0]), args); got != want {
			t.Errorf("%s: %q", line, got)
		}
	}
	check("get k", "")
	check("del k", "ERR The user executing the script can't run this command or subcommand")
	check("get z", "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments")
	check("publish z x", "ERR The user executing the script can't publish to the channel mentioned in the command")
	if log := s.users.Log(); len(log) != 3 || log[0].Context != "lua" || log[0].Object != "z" || log[0].User != "a" {
		t.Errorf("log %+v", log)
	}
}

// A command of a user with all rights costs no allocation, nor does one of a user
// with rules.
func TestPermitAllocates(t *testing.T) {
	s, _ := start(t, Options{Users: []string{"a on nopass +@all -@dangerous ~k*"}})
	c := dial(t, s)
	c.ask("AUTH a x", "OK")
	var session *Session
	s.EachSession(func(x *Session) bool {
		session = x
		return false
	})
	cmd, args := command.Lookup([]byte("get")), [][]byte{[]byte("get"), []byte("k1")}
	if n := testing.AllocsPerRun(100, func() {
		if session.Restricted() && !session.permit(cmd, args) {
			t.Error("refused")
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkPermit(b *testing.B) {
	for name, rules := range map[string]string{"all": "+@all ~* &*", "some": "+@all -@dangerous ~k*"} {
		b.Run(name, func(b *testing.B) {
			s, _ := start(b, Options{Users: []string{"a on nopass " + rules}})
			c := dial(b, s)
			c.ask("AUTH a x", "OK")
			var session *Session
			s.EachSession(func(x *Session) bool {
				session = x
				return false
			})
			cmd, args := command.Lookup([]byte("get")), [][]byte{[]byte("get"), []byte("k1")}
			for b.Loop() {
				if session.Restricted() && !session.permit(cmd, args) {
					b.Fatal("refused")
				}
			}
		})
	}
}

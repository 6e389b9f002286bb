//go:build integration

package server

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// aclVolatile is what may differ between two servers in replies about users.
var aclVolatile = []struct{ pattern, with string }{
	{`age-seconds\r\n(\$\d+\r\n|,)[0-9.e-]+`, "age-seconds\r\nAGE"},
	{`\$\d+\r\nid=\d+ [^\r]*`, "CLIENT"},
}

func aclNormal(s string) string {
	for _, v := range aclVolatile {
		s = regexp.MustCompile(v.pattern).ReplaceAllString(s, v.with)
	}
	return s
}

// Conversations about users are held with a real Redis and with a Server; the
// bytes that come back must be equal, in both protocols.
func TestACLAsRedis(t *testing.T) {
	redis := redistest.StartRedis(t, "--cluster-enabled", "yes").Addr
	const setup = "ACL SETUSER u reset on >p +@all -@dangerous ~k* %R~r* &c*\r\n"
	setups := []string{setup, "ACL SETUSER v on nopass ~* &* +@all\r\n", "ACL LOG RESET\r\n"}
	as := func(lines ...string) string { return "AUTH u p\r\n" + strings.Join(lines, "\r\n") }
	cases := []string{
		"ACL", "ACL FOO", "ACL HELP", "ACL WHOAMI", "ACL WHOAMI x", "ACL CAT", "ACL CAT nosuch", "ACL CAT a b", "ACL CAT transaction",
		"ACL SETUSER", "ACL SETUSER n", "ACL SETUSER n\r\nACL GETUSER n\r\nACL DELUSER n n", "ACL GETUSER nosuch", "ACL GETUSER default", "ACL GETUSER u",
		"ACL DELUSER default", "ACL DELUSER nosuch", "ACL DELUSER", "ACL USERS", "ACL LIST",
		"ACL GENPASS 0", "ACL GENPASS 4097", "ACL GENPASS x", "ACL GENPASS -1",
		"ACL LOAD", "ACL SAVE", "ACL LOG x", "ACL LOG 0", "ACL LOG -1", "ACL LOG",
		"ACL DRYRUN u get ka", "ACL DRYRUN u get z", "ACL DRYRUN u set ra 1", "ACL DRYRUN u get ra", "ACL DRYRUN u config get x", "ACL DRYRUN u get", "ACL DRYRUN u nosuch x",
		"ACL DRYRUN nosuch get x", "ACL DRYRUN u publish z 1", "ACL DRYRUN u publish ca 1", "ACL DRYRUN u set ra 1 get", "ACL DRYRUN u copy ra ka", "ACL DRYRUN u copy ka ra",
		as("ACL WHOAMI", "GET z", "CONFIG GET maxmemory", "ACL LIST", "PING", "PUBLISH z 1", "CLIENT ID x", "CLIENT KILL ID 99999"),
		"AUTH u wrong\r\nACL WHOAMI", "AUTH nosuch x", "AUTH u p\r\nAUTH u wrong\r\nACL WHOAMI", "HELLO 2 AUTH u wrong", "AUTH u p\r\nRESET\r\nACL WHOAMI",
		"AUTH v anything\r\nACL WHOAMI", "CLIENT KILL USER nosuch", "CLIENT KILL USER v",
		"AUTH u wrong\r\nAUTH u wrong\r\nACL LOG 1", as("GET z", "GET z") + "\r\nAUTH v x\r\nACL LOG 1",
	}
	for _, words := range []string{"+@foo", "+foo", "+get|x", "-get|x", "-client|nosuch", "+client|id|x", "-client|id|x", "+client|", "+get|", "~a allkeys ~b", ">", "#zz", "!zz",
		"<nopass", "foo", "(+get", "(+get ~x)", "( +get ~x )", "()", "(nopass)", "+get)", "allchannels &x", "%X~a", "%~a", "%RW~a %rw~b", "~", "on off nopass resetpass",
		"on >a >b <a", "reset", "skip-sanitize-payload", "sanitize-payload", "~a ~a %R~a %W~b %R~b", "+@all -@dangerous -get", "-@all +get", "+@all", "nocommands allcommands",
		"&a &b &a", "resetchannels", "clearselectors (~a) (+@all ~b)", "(~a) (~b) clearselectors", "+@read -@read", "+select|0 +GET|Foo +cOnfig|Get -cOnfig|Get", "\"~a b\"", "+@ALL"} {
		cases = append(cases, "ACL SETUSER w "+words+"\r\nACL GETUSER w\r\nACL DELUSER w")
	}
	// Later servers list more, and keep rules that cancel out. Redis 8.8 drops a WRONGPASS within a pipeline.
	cases = undisputed(cases, `ACL (HELP|CAT|LIST|LOG 1)$`, `-@read|-cOnfig`, `AUTH (u wrong|nosuch)`)
	s, _ := start(t, Options{})
	commands := regexp.MustCompile(`([-+]@all)( [-+][a-z|@0-9A-Z]+)+`)
	normalize := func(text string) string {
		// The order in which commands are listed follows Redis's hash table.
		return regexp.MustCompile(`\$\d+\r\n([-+]@all)`).ReplaceAllString(commands.ReplaceAllStringFunc(aclNormal(text), func(m string) string {
			words := strings.Fields(m)
			slices.Sort(words[1:])
			return strings.Join(words, " ")
		}), "$1")
	}
	for _, proto := range []string{"", "HELLO 3\r\n"} {
		for _, c := range cases {
			t.Run(fmt.Sprintf("%q %.60q", proto, c), func(t *testing.T) {
				for _, line := range setups {
					speak(redis, line)
					speak(s.Addr().String(), line)
				}
				want := normalize(normal(speak(redis, proto+c+"\r\n")))
				got := normalize(normal(speak(s.Addr().String(), proto+c+"\r\n")))
				if c == "ACL CAT transaction" || strings.HasPrefix(c, "ACL LIST") { // in Redis's order of a hash table
					want, got = sortedLines(want), sortedLines(got)
				}
				if got != want {
					t.Errorf("\n got %q\nwant %q", got, want)
				}
			})
		}
	}
}

func sortedLines(s string) string {
	lines := strings.Split(s, "\r\n")
	slices.Sort(lines)
	return strings.Join(lines, "\r\n")
}

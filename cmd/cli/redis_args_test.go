package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

// inputOf parses a server's command line, without starting it.
func inputOf(t *testing.T, environ []string, argv ...string) config.Input {
	t.Helper()
	root := newRoot()
	cmd, args, err := root.Find(commandLine(root, argv))
	if err != nil || cmd.ParseFlags(args) != nil || cmd.ValidateArgs(cmd.Flags().Args()) != nil {
		t.Fatalf("%q is refused", argv)
	}

	in, err := cmd.Flag("addr").Value.(*keyFlag).input.with(environ)
	if err != nil {
		t.Fatal(err)
	}
	return in
}

func TestRedisCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"/bin/redis-server":                                 `"" [] []`,
		"/ringcache,valkey-server,my,--timeout,5":           `"my" [["timeout" "5"]] []`,
		"redis-server,--save,60,1,--save,--bind,a,-::1":     `"" [["save" "60" "1"] ["save"] ["bind" "a" "-::1"]] []`,
		`redis-server,--save "",--port 1,--hz=2`:            `"" [["save" ""] ["port" "1"] ["hz" "2"]] []`,
		`redis-server,--requirepass,--a "b,--check-restart`: `"" [["requirepass" "--a \"b"]] []`,
		"ringcache,serve,r.conf,--save,,--single":           `"r.conf" [["save" ""]] [{single on}]`,
		"ringcache,serve,--password,--port,--timeout,5s":    `"image.yaml" [] [{password --port} {timeout 5s}]`,
		"ringcache,config,show,--port,1,-o,json":            `"image.yaml" [["port" "1"]] []`,
	} {
		in := inputOf(t, []string{"RINGCACHE_CONFIG=image.yaml"}, strings.Split(line, ",")...)
		if got := fmt.Sprintf("%q %q %v", in.File, in.RedisFlags, in.Flags); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

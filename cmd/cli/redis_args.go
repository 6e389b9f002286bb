package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/inplace"
	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A flag of Redis takes any number of values, which cobra cannot parse. So the command line is
// rewritten first, with these hidden flags.
const (
	directiveFlag = "redis-directive" // one flag of Redis, as a line of its file
	asRedisFlag   = "as-redis"        // the program was started under Redis's name
)

// commandLine returns the arguments for the root command. argv begins with the program's name.
func commandLine(root *cobra.Command, argv []string) []string {
	// In the image, Redis's name comes second, after the entry point.
	for i, word := range argv[:min(len(argv), 2)] {
		switch strings.TrimSuffix(filepath.Base(word), ".exe") {
		case "redis-server", "valkey-server":
			return redisServerLine(argv[i+1:])
		case "redis-cli", "valkey-cli":
			return append([]string{"redis-cli"}, argv[i+1:]...)
		}
	}

	args := argv[min(len(argv), 1):]
	cmd, _, err := root.Find(args)
	if err != nil || cmd.Flag(directiveFlag) == nil {
		return args
	}
	return withRedisFlags(cmd, args)
}

// redisServerLine reads every flag as Redis does, also one that `serve` has with another meaning.
func redisServerLine(args []string) []string {
	if len(args) == 1 && (args[0] == "-v" || args[0] == "--version") {
		return []string{"version", "--" + asRedisFlag}
	}

	line := []string{"serve", "--" + asRedisFlag}
	for len(args) > 0 {
		next := args[0]
		if strings.HasPrefix(next, "--") && next != "--help" && next != "--help-all" && next != "--"+inplace.CheckFlag {
			next, args = cutDirective(args)
		} else {
			args = args[1:]
		}
		line = append(line, next)
	}
	return line
}

// withRedisFlags rewrites those flags of Redis that a command does not have itself.
func withRedisFlags(cmd *cobra.Command, args []string) (line []string) {
	for len(args) > 0 {
		text, isFlag := strings.CutPrefix(args[0], "--")
		name := text[:strings.IndexAny(text+"=", "= ")]
		own := cmd.Flag(name)
		if isFlag && own == nil && redisconf.Knows(name) {
			text, args = cutDirective(args)
			line = append(line, text)
			continue
		}

		count := 1
		if isFlag && own != nil && own.NoOptDefVal == "" && name == text {
			count = min(2, len(args)) // its value may look like a flag
		}
		line = append(line, args[:count]...)
		args = args[count:]
	}
	return line
}

// cutDirective turns the first flag and its values into one argument.
func cutDirective(args []string) (flag string, rest []string) {
	text := strings.TrimPrefix(args[0], "--")
	rest = args[1:]

	name, value, hasValue := strings.Cut(text, "=")
	switch {
	case strings.Contains(name, " "): // "--port 6379" as one argument, as in many Compose files
	case hasValue:
		text = redisconf.Line(name, value)
	case len(rest) > 0 && name != "save": // the first value may begin with dashes, but save needs none
		text = redisconf.Line(name, rest[0])
		rest = rest[1:]
	}

	for len(rest) > 0 && !strings.HasPrefix(rest[0], "--") && rest[0] != "-o" && rest[0] != "-h" {
		text += " " + redisconf.Line(rest[0])
		rest = rest[1:]
	}
	return "--" + directiveFlag + "=" + text, rest
}

// addRedisFlags adds the hidden flags, and lets the file be an argument.
func addRedisFlags(cmd *cobra.Command, in *flagInput) {
	flags := cmd.Flags()
	flags.StringArrayVar(&in.directives, directiveFlag, nil, "a line of a redis.conf")
	flags.BoolVar(&in.AsRedis, asRedisFlag, false, "start with Redis's defaults")
	flags.Lookup(directiveFlag).Hidden = true
	flags.Lookup(asRedisFlag).Hidden = true

	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && in.File == "" && (in.AsRedis || namesFile(args[0])) {
			in.File = args[0]
			args = args[1:]
		}
		if in.AsRedis && in.File == "-" {
			in.File = os.Stdin.Name()
		}
		return cobra.NoArgs(cmd, args)
	}
}

// splitDirectives returns the words of each value of directiveFlag.
func splitDirectives(lines []string) (flags [][]string, err error) {
	for _, line := range lines {
		words, ok := resp.Words(line)
		if !ok || len(words) == 0 {
			return nil, usage(errors.New("a flag has no name or unbalanced quotes; give its name and its value as two arguments"))
		}
		flags = append(flags, words)
	}
	return flags, nil
}

// namesFile tells a configuration file from a stray word, which may be the rest of a password.
// A file with an unusual extension needs --config.
func namesFile(arg string) bool {
	_, err := os.Stat(arg)
	extension := strings.ToLower(filepath.Ext(arg))
	return (err == nil && extension == "") || slices.Contains([]string{".conf", ".yaml", ".yml"}, extension)
}

// enterImageDirectory goes where Redis's image starts, so that "dir ./" means the volume. The image
// itself starts in the root, which the relative paths of `serve` refer to.
func enterImageDirectory() {
	program, _ := os.Executable()
	if dir, _ := os.Getwd(); dir == "/" && filepath.Dir(program) == "/" {
		_ = os.Chdir("/data") // without it, this is not the image
	}
}

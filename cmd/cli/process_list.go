package cli

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

// hideSecrets takes passwords and secrets out of the process list, on Linux. The other arguments stay, since
// `ringcache health` reads them there. Nothing may have kept a part of os.Args before.
func hideSecrets(root *cobra.Command) {
	isRedisFlag := func(arg string) bool { return strings.HasPrefix(arg, "--"+directiveFlag+"=") }
	line := commandLine(root, os.Args)
	secrets := secretsAmong(os.Args, slices.ContainsFunc(line, isRedisFlag))

	if cmd, args, err := root.Find(line); (err == nil) && (cmd.Name() == "redis-cli") {
		secrets = append(secrets, redisCLIPasswords(cmd, args)...)
	}
	if len(secrets) == 0 {
		return
	}

	// The strings of os.Args are the very memory that the kernel shows. The program goes on with copies, which
	// a restart in place passes on.
	for i, arg := range os.Args {
		os.Args[i] = strings.Clone(arg)
	}

	start, end := argumentArea()
	for _, secret := range secrets {
		first := unsafe.StringData(secret)

		// A main of the user's own may have put constants into os.Args, and those cannot be written.
		if at := uint64(uintptr(unsafe.Pointer(first))); (start <= at) && (at < end) {
			copy(unsafe.Slice(first, len(secret)), strings.Repeat("x", len(secret)))
		}
	}
}

// redisCLIPasswords returns the substrings of args that are values of -a or --pass. Only the parser of flags can tell:
// -a may follow other letters, as in -ca, and may also be a word of the command that is sent.
func redisCLIPasswords(cmd *cobra.Command, args []string) (passwords []string) {
	// This sets no flag. A faulty line is reported when the command runs.
	_ = cmd.Flags().ParseAll(args, func(flag *pflag.Flag, value string) error {
		if flag.Name == "pass" {
			passwords = append(passwords, value)
		}

		return nil
	})

	return passwords
}

// argumentArea returns the addresses between which the kernel finds the command line, or zeros if it does not tell.
func argumentArea() (start, end uint64) {
	const argStart = 48 - 3 // proc(5) counts from 1, and the second field is the name in parentheses

	stat, _ := os.ReadFile("/proc/self/stat")
	_, behindName, _ := strings.CutLast(string(stat), ")")
	fields := strings.Fields(behindName)
	if len(fields) <= argStart+1 {
		return 0, 0
	}

	start, _ = strconv.ParseUint(fields[argStart], 10, 64)
	end, _ = strconv.ParseUint(fields[argStart+1], 10, 64)

	return start, end
}

// secretsAmong returns the substrings of a command line that are secrets. Among Redis's flags, --user defines a
// user with its passwords; elsewhere it only names one.
func secretsAmong(args []string, asRedis bool) (secrets []string) {
	flags := []string{"--requirepass", "--masterauth", "--primaryauth", "--tls-key-file-pass", "--tls-client-key-file-pass"}
	if asRedis {
		flags = append(flags, "--user")
	}
	for _, key := range config.Keys() {
		if key.Secret {
			flags = append(flags, "--"+key.Name)
		}
	}

	for i, arg := range args {
		for _, at := range urlPassword.FindAllStringSubmatchIndex(arg, -1) {
			secrets = append(secrets, arg[at[3]+len(":"):at[1]-len("@")])
		}

		end := strings.IndexAny(arg+"=", "= ")
		name := strings.ToLower(arg[:end])
		isPassword := strings.HasPrefix(name, "--") && strings.HasSuffix(name, "-password") // such as --from-password

		switch {
		case !isPassword && !slices.Contains(flags, name):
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

package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

// A command that is suggested must work when it is pasted. So it spells out how the present one has
// connected, also what came from the environment: that may have been set for one command only.

// suggested returns the access for the commands that cmd suggests. file is the node's file that it
// has read, or "".
func (f *accessFlags) suggested(cmd *cobra.Command, file string, addrs *[]string) diagnose.Access {
	var inFile config.Access
	a := diagnose.Access{Password: f.password != "", Takes: func(command, flag string) bool { return takes(cmd.Root(), command, flag) }}
	if file != "" {
		inFile, _ = config.LoadAccess(file, nil) // it has been read before
		a.Flags = append(a.Flags, diagnose.Flag{Name: "config", Value: file})
		a.PasswordInFile = f.password == inFile.Password && (f.user == "" || f.user == "default")
	}
	flags := cmd.Flags()
	add := func(name, value, ofFile string) {
		if value != "" {
			a.Flags = append(a.Flags, diagnose.Flag{Name: name, Value: value, InFile: value == ofFile && !flags.Changed(name)})
		}
	}
	if addr := flags.Lookup("addr"); addrs != nil && addr != nil {
		all := strings.Join(*addrs, ",")
		if f.socket != "" {
			all = config.SocketScheme + f.socket
		}
		if addr.Changed || len(inFile.Addrs) > 0 || "["+all+"]" != addr.DefValue {
			add("addr", all, strings.Join(inFile.Addrs, ","))
		}
	}
	add("user", f.user, "")
	if f.tls {
		a.Flags = append(a.Flags, diagnose.Flag{Name: "tls", InFile: inFile.TLS && !flags.Changed("tls")})
	} else if inFile.TLS || flags.Changed("tls") {
		a.Flags = append(a.Flags, diagnose.Flag{Name: "tls=false"})
	}
	add("tls-ca", f.tlsCA, inFile.TLSCA)
	add("tls-cert", f.tlsCert, inFile.TLSCert)
	add("tls-key", f.tlsKey, inFile.TLSKey)
	add("tls-name", f.tlsName, "")
	if f.insecure {
		a.Flags = append(a.Flags, diagnose.Flag{Name: "insecure"})
	}
	a.Flags = append(a.Flags, otherParties(flags)...)
	return a
}

// otherParties returns the flags of an import command that name the proxies and the old cache.
func otherParties(flags *pflag.FlagSet) (found []diagnose.Flag) {
	flags.Visit(func(f *pflag.Flag) {
		party, _, _ := strings.Cut(f.Name, "-")
		value := f.Value.String() // empty for a password
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		switch {
		case !slices.Contains([]string{"proxy", "from", "through"}, party) || value == "" || strings.Contains(value, "@"):
		case f.NoOptDefVal == "":
			found = append(found, diagnose.Flag{Name: f.Name, Value: value})
		case value == f.NoOptDefVal:
			found = append(found, diagnose.Flag{Name: f.Name})
		}
	})
	return found
}

// takes reports whether a command line is that of a command that connects, and has a flag.
func takes(root *cobra.Command, command, flag string) bool {
	name, _, _ := strings.Cut(flag, "=")
	target, _, err := root.Find(strings.Fields(strings.TrimPrefix(command, "ringcache")))
	return err == nil && target.Flag("insecure") != nil && target.Flag(name) != nil
}

// accessOf returns the access of the command that prints to w.
func accessOf(w io.Writer) diagnose.Access {
	if t, ok := w.(textOnly); ok && t.access != nil {
		return *t.access
	}
	return diagnose.Access{}
}

// pasteable completes the commands that a text for w names between backquotes.
func pasteable(w io.Writer, text string) string { return accessOf(w).InText(text) }

// suggest prints a command on a line of its own. arg is its key or rule, or "".
func suggest(w io.Writer, indent, command, arg string) {
	a := accessOf(w)
	line := a.Complete(command)
	if arg != "" {
		quoted := "'" + strings.ReplaceAll(arg, "'", `\x27`) + "'"
		if strings.HasPrefix(arg, "-") {
			line += " -- " + quoted
		} else {
			line = command + " " + quoted + a.Missing(command)
		}
	}
	if strings.HasPrefix(command, diagnose.Proxy) {
		line = withoutAccessVariables() + line
	}
	fmt.Fprintln(w, indent+line)
	if note := a.PasswordNote(command).EN; note != "" {
		fmt.Fprintln(w, indent+note)
	}
}

// withoutAccessVariables returns what must precede a proxy in this shell, or "". The variables that say
// how to reach a node would tell it how to listen.
func withoutAccessVariables() string {
	unset := ""
	for _, key := range []string{"ADDR", "CONFIG", "TLS", "TLS_CA", "TLS_CERT", "TLS_KEY"} {
		if os.Getenv(setting.EnvPrefix+key) != "" {
			unset += "-u " + setting.EnvPrefix + key + " "
		}
	}
	return yes(unset != "", "env "+unset)
}

// authorityOf returns the file of a node's private authority for the commands that it suggests, or "".
func authorityOf(c *config.Config) string {
	if c.Options.TLSCA == "" {
		return ""
	}
	path, err := filepath.Abs(c.Options.TLSCA)
	if err != nil {
		return c.Options.TLSCA
	}
	return path
}

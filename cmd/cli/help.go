package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is where help texts are wrapped.
const helpWidth = 100

// subjectKey is the annotation that puts a flag under a heading of the help.
const subjectKey = "subject"

// connecting is the subject of the flags that say how to reach a cluster.
const connecting = "Connecting (also from RINGCLI_ADDR, RINGCLI_PASSWORD, RINGCLI_TLS_CA and so on)"

// The settings that most nodes and proxies need, in the order in which people meet them.
const (
	nodeEssentials  = "addr single seeds cluster-secret password max-memory data-dir admin replicas tls-cert tls-key"
	proxyEssentials = "addr upstream upstream-password password admin near-cache memcached-addr old tls-cert tls-key"
)

// setSubject puts flags under a heading.
func setSubject(flags *pflag.FlagSet, subject string, names ...string) {
	for _, name := range names {
		_ = flags.SetAnnotation(name, subjectKey, []string{subject}) // the caller has added the flag
	}
}

// flagSection is the flags under one heading.
type flagSection struct {
	subject string
	flags   []*pflag.Flag
}

// sections sorts the visible flags by subject. Those without one come first.
func sections(flags *pflag.FlagSet) []flagSection {
	all := []flagSection{{subject: "Flags"}}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		subject := all[0].subject
		if given := f.Annotations[subjectKey]; len(given) > 0 {
			subject = given[0]
		}
		i := slices.IndexFunc(all, func(s flagSection) bool { return s.subject == subject })
		if i < 0 {
			i, all = len(all), append(all, flagSection{subject: subject})
		}
		all[i].flags = append(all[i].flags, f)
	})
	return all
}

// described is the section with the description of each flag.
func (s flagSection) described() string {
	var set pflag.FlagSet // does not sort
	for _, f := range s.flags {
		set.AddFlag(f)
	}
	return "\n" + s.subject + ":\n" + set.FlagUsagesWrapped(helpWidth)
}

// named is the section as one row of names.
func (s flagSection) named() string {
	var b strings.Builder
	line := fmt.Sprintf("  %-20s", s.subject)
	for _, f := range s.flags {
		if len(line)+len(" --"+f.Name) > helpWidth {
			b.WriteString(line + "\n")
			line = fmt.Sprintf("  %-20s", "")
		}
		line += " --" + f.Name
	}
	return b.String() + line + "\n"
}

// usageHead is what stands above the flags of a command.
func usageHead(cmd *cobra.Command) string {
	head := "Usage:\n  " + cmd.UseLine() + "\n"
	if len(cmd.Aliases) > 0 {
		head += "\nAliases:\n  " + cmd.NameAndAliases() + "\n"
	}
	if cmd.Example != "" {
		head += "\nExamples:\n" + cmd.Example + "\n"
	}
	return head
}

// whereDocsAre returns the last lines of a help that names a page of the manual.
func whereDocsAre(help string) string {
	if !strings.Contains(help, "docs/") {
		return ""
	}

	return "\ndocs/ is in the release archive, in /usr/share/doc/ringcache with the deb or rpm, and at\n" +
		"https://github.com/ringcache/ringcache/tree/main/docs\n"
}

// showBySubject makes the help of every command without subcommands list its flags by subject.
func showBySubject(root *cobra.Command) {
	listCommands := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		if cmd.HasSubCommands() && cmd.Flag("addr") == nil {
			defer fmt.Fprint(cmd.OutOrStderr(), whereDocsAre(cmd.Long))
			return listCommands(cmd)
		}
		text := usageHead(cmd)
		if cmd.HasSubCommands() {
			text += "\nCommands:\n"
			for _, sub := range cmd.Commands() {
				text += fmt.Sprintf("  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
			}
		}
		for _, s := range sections(cmd.Flags()) {
			text += s.described()
		}
		_, err := fmt.Fprint(cmd.OutOrStderr(), text+whereDocsAre(cmd.Long+text))
		return err
	})
}

// helpAll is the flag --help-all, which implies --help.
type helpAll struct {
	cmd   *cobra.Command
	given bool
}

func (*helpAll) String() string { return "false" }
func (*helpAll) Type() string   { return "bool" }

func (h *helpAll) Set(string) error {
	h.given = true
	return h.cmd.Flags().Set("help", "true")
}

// showEssentialsFirst makes the help of a command with a hundred settings describe the essential ones and
// only name the others. --help-all describes them all.
func showEssentialsFirst(cmd *cobra.Command, essentials string) {
	all := &helpAll{cmd: cmd}
	cmd.Flags().VarPF(all, "help-all", "", "describe every setting").NoOptDefVal = "true"
	cmd.SetUsageFunc(func(*cobra.Command) error {
		first := flagSection{subject: "Settings that most need"}
		for name := range strings.FieldsSeq(essentials) {
			first.flags = append(first.flags, cmd.Flag(name))
		}
		bySubject := sections(cmd.Flags())
		text := usageHead(cmd) + first.described() + bySubject[0].described()
		if !all.given {
			text += "\nAll settings by subject (--help-all describes them):\n"
		}
		for _, s := range bySubject[1:] {
			if all.given {
				text += s.described()
			} else {
				text += s.named()
			}
		}
		_, err := fmt.Fprint(cmd.OutOrStderr(), text+whereDocsAre(cmd.Long+text))
		return err
	})
}

package diagnose

import (
	"regexp"
	"slices"
	"strings"
)

// Access is what a suggested command needs to reach a cluster, so that it works when it is pasted.
// It never holds a password.
type Access struct {
	Flags []Flag
	// Password says that one is needed, and PasswordInFile that the flag config supplies it.
	Password, PasswordInFile bool
	// Takes reports whether a ringcache command has a flag. If it is nil, each has all.
	Takes func(command, flag string) bool
}

// Flag is one of the ringcache commands that connect.
type Flag struct {
	Name, Value string // a switch has no value
	InFile      bool   // the flag config supplies it, but only to those commands
}

// The beginnings of commands that spell the flags in their own way.
const (
	RedisCLI = "redis-cli"
	Proxy    = "ringcache proxy"
)

var spellings = map[string]map[string]string{
	RedisCLI: {"user": "user", "tls": "tls", "tls-ca": "cacert", "tls-cert": "cert", "tls-key": "key", "tls-name": "sni", "insecure": "insecure"},
	Proxy: {"user": "upstream-username", "tls": "upstream-tls", "tls-ca": "upstream-tls-ca", "tls-cert": "upstream-tls-cert",
		"tls-key": "upstream-tls-key", "tls-name": "upstream-tls-name"},
}

// kindOf returns RedisCLI, Proxy or "".
func kindOf(command string) string {
	for kind := range spellings {
		if strings.HasPrefix(command+" ", kind+" ") {
			return kind
		}
	}
	return ""
}

// connects tells a command that talks to the cluster from one such as journalctl.
func connects(command string) bool {
	return strings.HasPrefix(command, "ringcache ") || kindOf(command) != ""
}

// Missing returns the flags that a command lacks, each after a space.
func (a Access) Missing(command string) (flags string) {
	kind, words := kindOf(command), strings.Fields(command)
	for _, f := range a.Flags {
		name := f.Name
		if kind != "" {
			name = spellings[kind][name]
		} else if f.InFile || a.Takes != nil && !a.Takes(command, name) {
			continue
		}
		if name == "" || slices.Contains(words, "--"+name) {
			continue
		}
		flags += " --" + name
		if f.Value != "" {
			flags += " " + ShellWord(f.Value)
		}
	}
	return flags
}

// Complete adds the flags that a command lacks.
func (a Access) Complete(command string) string {
	if !connects(command) {
		return command
	}
	if kindOf(command) == RedisCLI { // it takes no flags behind its command
		return RedisCLI + a.Missing(command) + strings.TrimPrefix(command, RedisCLI)
	}
	return command + a.Missing(command)
}

var mention = regexp.MustCompile("`ringcache [^`]+`")

// InText completes the commands that a text names between backquotes.
func (a Access) InText(text string) string {
	return mention.ReplaceAllStringFunc(text, func(quoted string) string {
		if strings.Contains(quoted, " --help") {
			return quoted
		}
		return "`" + a.Complete(strings.Trim(quoted, "`")) + "`"
	})
}

// InFinding completes the commands of a finding. The argument is left as it is.
func (a Access) InFinding(f Finding) Finding {
	f.Title = Words{EN: a.InText(f.Title.EN), ZH: a.InText(f.Title.ZH)}
	f.Steps = slices.Clone(f.Steps)
	for i := range f.Steps {
		f.Steps[i].Command = a.Complete(f.Steps[i].Command)
	}
	return f
}

// PasswordNote says how a command gets the password. It is empty if there is nothing to do.
func (a Access) PasswordNote(command string) Words {
	kind := kindOf(command)
	if !a.Password || !connects(command) || kind == "" && a.PasswordInFile {
		return Words{}
	}
	variable := map[string]string{"": "RINGCLI_PASSWORD", Proxy: "RINGCACHE_UPSTREAM_PASSWORD", RedisCLI: "REDISCLI_AUTH"}[kind]
	return say("It takes the password from {0}.", "密码从环境变量 {0} 读取。", variable)
}

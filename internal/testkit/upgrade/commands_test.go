package upgrade

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// With --help a command parses its flags and their values, but does not run.
func TestReleasedCommandsAndFlagsAreAcceptedOrInTheChangelog(t *testing.T) {
	changes := readChangelog(t)

	for line := range strings.Lines(readText(t, recordDir, "commands.txt")) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		line = strings.TrimSpace(line)
		command, _, _ := strings.Cut(line, " -")
		if alias, name, ok := strings.Cut(line, " = "); ok {
			line = alias
			command = name
		}

		if help := helpWithKnownFlags(t, changes, strings.Fields(line)); !strings.Contains(help, "Usage:\n  ringcache "+command+" ") {
			changes.broke(t, command, "it is no command any more: "+help)
		}
	}
}

// helpWithKnownFlags reports each flag that is refused, and tries again without it.
func helpWithKnownFlags(t *testing.T, changes changelog, words []string) string {
	for {
		out, err := exec.Command(current, append(slices.Clone(words), "--help")...).CombinedOutput()
		refused := regexp.MustCompile(`--([\w-]+)`).FindSubmatch(out)
		if (err == nil) || (refused == nil) {
			return string(out)
		}

		flag := string(refused[1])
		at := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word+"=", "--"+flag+"=") })
		if at < 0 {
			return string(out)
		}

		changes.broke(t, flag, string(out))
		words = slices.Delete(words, at, at+1)
	}
}

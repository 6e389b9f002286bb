package node

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// SharedSettings goes by what is in force, and not by the configuration. Commands change many of these, and the same
// effect has several spellings.
func (n host) SharedSettings() []setting.Shared {
	changed := n.introspect.Changed()
	changed["max-value"] = strconv.Itoa(n.eng.MaxValue())
	changed["notify-keyspace-events"] = n.track.Events().String()

	inForce := map[string]string{"policy": n.eng.Policy()}
	for _, kind := range n.rules.catalog.All() {
		inForce[kind.Setting] = kind.Summary().Digest
	}
	if n.front != nil {
		inForce["password"], inForce["users"] = splitUsers(n.front.Users().Lines())
	}

	all := n.o.Values.Shared(changed)
	for i := range all {
		if value, known := inForce[all[i].Name]; known {
			all[i].Value = value
		}
	}

	return all
}

// splitUsers divides the lines of an ACL file into the passwords of the default user, and everything else.
func splitUsers(lines []string) (password, users string) {
	var passwords, rest []string
	for _, line := range lines {
		if !strings.HasPrefix(line, "user default ") {
			rest = append(rest, line)
			continue
		}

		for word := range strings.FieldsSeq(line) {
			if strings.HasPrefix(word, "#") {
				passwords = append(passwords, word)
			} else if word != "nopass" {
				rest = append(rest, word)
			}
		}
	}

	slices.Sort(passwords)
	return strings.Join(passwords, " "), strings.Join(rest, "\n")
}

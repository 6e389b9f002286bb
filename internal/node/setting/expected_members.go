package setting

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// MembersFile returns the file that a value of expected-members names, or "" if it names none.
func MembersFile(value string) string {
	if path, isFile := strings.CutPrefix(value, "file:"); isFile {
		return path
	}

	return ""
}

// ParseMembers reads the number of expected-members, from the setting or its file.
func ParseMembers(text string) (int, error) {
	members, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || members < 0 || members > topology.MaxMembers {
		return 0, fmt.Errorf("%.32q is no number of members; give one from 0 to %d", text, topology.MaxMembers)
	}

	return members, nil
}

func expectedMembers(p *string) Kind {
	k := text(p, maxText)
	k.Limit = fmt.Sprintf("0 to %d, or file:PATH", topology.MaxMembers)

	return k.checked(func() error {
		if *p == "" || MembersFile(*p) != "" {
			return nil
		}

		if _, err := ParseMembers(*p); err != nil {
			return fmt.Errorf("%w, or file:PATH", err)
		}

		return nil
	})
}

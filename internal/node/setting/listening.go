package setting

import (
	"io/fs"
	"strconv"
	"time"
)

const (
	maxSocketPath  = 103 // bytes; what macOS allows, and four less than Linux
	maxIdleTimeout = 365 * 24 * time.Hour
)

// Protected reports whether other machines are refused while the default user has no password.
func (v *Values) Protected() bool { return v.ProtectedMode != "no" }

// protectedMode is a switch in any of its spellings.
func protectedMode(p *string) Kind {
	k := oneOf(p, "yes", "no")
	set := k.set
	k.set = func(s string) (string, error) {
		if word, err := parseSwitch(s, "yes", "no"); err == nil {
			s = word
		}
		return set(s)
	}
	return k
}

// permissions are those of a file, written as for chmod.
func permissions(p *fs.FileMode) Kind {
	return Kind{Type: "octal", Limit: "0 to 777", field: p, set: func(s string) (string, error) {
		bits, err := strconv.ParseUint(s, 8, 9)
		*p = fs.FileMode(bits)
		return strconv.FormatUint(bits, 8), unless(err == nil, "%q is not an octal number up to 777; write for example 770", s)
	}}
}

package setting

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

const maxAcceptedSecrets = 4

// Items splits the text of a kind that has a Separator.
func (k Kind) Items(text string) []string {
	if k.Type == rulesType {
		return keypattern.SplitRules(text)
	}
	return strings.Split(text, k.Separator)
}

// list completes a kind that has a Separator. Empty items are skipped.
func list[T any](k Kind, p *[]T, parse func(item string) (value T, shown string, err error)) Kind {
	k.field = p
	k.set = func(s string) (string, error) {
		*p = nil
		var all []string
		for _, item := range k.Items(s) {
			item = strings.TrimSpace(item)
			if item == "" {
				continue
			}
			value, shown, err := parse(item)
			if err != nil {
				return "", err
			}
			*p, all = append(*p, value), append(all, shown)
		}
		return strings.Join(all, k.Separator), nil
	}
	return k
}

func seeds(p *[]string) Kind {
	k := Kind{Type: "list", Limit: "host:port each", Separator: ",", check: func(bool) error {
		for _, seed := range *p {
			if _, _, err := net.SplitHostPort(seed); err != nil {
				return notAddress(seed)
			}
		}
		return nil
	}}
	k = list(k, p, func(s string) (string, string, error) { return s, s, checkHostPort(s, false) })
	set := k.set
	k.set = func(s string) (string, error) {
		if HoldsLogin(s) {
			return "", notAddress(s)
		}
		return set(s)
	}
	return k
}

func hostNames(p *[]string) Kind {
	return list(Kind{Type: "list", Limit: "a host name each", Separator: ","}, p, func(s string) (string, string, error) {
		return s, s, unless(!strings.ContainsAny(s, ":/* "), "%.64q is not a host name; leave out scheme, port and wildcards", s)
	})
}

func networks(p *[]netip.Prefix) Kind {
	return list(Kind{Type: "list", Limit: "an IP address or network each", Separator: ","}, p, func(s string) (netip.Prefix, string, error) {
		if a, err := netip.ParseAddr(s); err == nil {
			return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), s, nil
		}
		network, err := netip.ParsePrefix(s)
		return network, s, unless(err == nil, "%.64q is neither an IP address nor a network such as 10.1.0.0/16", s)
	})
}

// acceptedSecrets has a line for each, since a secret may contain any other separator.
func acceptedSecrets(p *[]string) Kind {
	k := Kind{Type: "secrets", Limit: fmt.Sprintf("up to %d, one a line", maxAcceptedSecrets), Separator: "\n"}
	return list(k, p, func(s string) (secret, shown string, err error) {
		shown, err = text(&secret, maxText).set(s)
		return secret, shown, err
	}).checked(func() error {
		return cmp.Or(unless(len(*p) <= maxAcceptedSecrets, "has %d secrets, limit %d; remove those that no node uses", len(*p), maxAcceptedSecrets),
			unless(!slices.Contains(*p, ""), "has an empty secret, which would let anybody join; remove it"))
	})
}

// users are lines of ACL rules.
func users(p *[]string) Kind {
	k := Kind{Type: "users", Limit: fmt.Sprintf("up to %d, each a name followed by rules", acl.MaxUsers), Separator: ";"}
	return list(k, p, func(line string) (string, string, error) {
		// Even the name is not repeated: it is the rest of a password that has a semicolon.
		err := acl.CheckLine(line)
		return line, strings.Fields(line)[0], unless(err == nil, "user %d: %v; a password is written as >password, without spaces or semicolons; see Redis's ACL SETUSER", len(*p)+1, err)
	}).checked(func() error {
		if len(*p) == 0 {
			return nil
		}
		_, err := acl.New().Load("users", "user "+strings.Join(*p, "\nuser "))
		return err
	})
}

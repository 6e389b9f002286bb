package protection

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// The limits of declared outages.
const (
	MaxOutage  = MaxGrace
	MaxOutages = MaxRules
)

// maxName bounds the bytes of OutageOrder.By that are shown.
const maxName = 64

var errOutageSyntax = errors.New("syntax error; there are RING OUTAGE FOR 30s and RING OUTAGE END, each with [KEYS pattern] [BY name]")

// OutageOrder is the arguments of RING OUTAGE.
type OutageOrder struct {
	For  time.Duration // 0 ends the outage
	Keys keypattern.Pattern
	By   string // on whose behalf the caller says that it acts, or ""
}

// ParseOutageOrder reads the words after RING OUTAGE.
func ParseOutageOrder(words []string) (o OutageOrder, err error) {
	switch {
	case len(words) >= 1 && strings.EqualFold(words[0], "END"):
		words = words[1:]
	case len(words) >= 2 && strings.EqualFold(words[0], "FOR"):
		o.For, err = parseOutageTime(words[1])
		words = words[2:]
	default:
		err = errOutageSyntax
	}

	o.Keys = keypattern.All()
	seen := map[string]bool{}
	for err == nil && len(words) > 0 {
		option := strings.ToUpper(words[0])
		switch {
		case len(words) < 2, seen[option]:
			return o, errOutageSyntax
		case option == "KEYS":
			o.Keys, err = keypattern.Parse(words[1])
		case option == "BY":
			o.By = words[1]
		default:
			err = errOutageSyntax
		}

		seen[option] = true
		words = words[2:]
	}

	return o, err
}

// parseOutageTime takes a plain number for seconds, as EXPIRE does.
func parseOutageTime(word string) (time.Duration, error) {
	text := strings.ToLower(word)
	if strings.Trim(text, "0123456789") == "" {
		text += "s"
	}

	d, err := time.ParseDuration(text)
	if err != nil || d < time.Second || d > MaxOutage {
		return 0, fmt.Errorf("an outage cannot last %.64q; give a time from 1s to %s, and repeat the order to extend it", word, spell(MaxOutage))
	}

	return d, nil
}

// Author names who gives the order when a user sends it. Anybody can claim By, so it never hides the user.
func (o OutageOrder) Author(user string) string {
	name := strings.TrimSuffix(o.By, " via "+user) // a proxy's user may be called like the node's
	if name == "" || name == user {
		return user
	}

	// The end is kept, where a proxy has put its user.
	return name[max(len(name)-maxName, 0):] + " via " + user
}

// Words is the inverse of ParseOutageOrder.
func (o OutageOrder) Words() []string {
	words := []string{"END"}
	if o.For > 0 {
		words = []string{"FOR", o.For.String()}
	}

	return append(words, "KEYS", o.Keys.String(), "BY", o.By)
}

// Package keyclass owns how an operator says which keys must stay:
//
//	logins high session:* db1:"cart:"*
//	locks high lock:* quota=2%
//
// The package never knows how keys are kept. Its values are immutable.
package keyclass

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

const (
	// MaxClasses bounds a list of classes, and MaxPatterns each of them.
	MaxClasses  = 8
	MaxPatterns = 16
	// MaxInForce has room for the stock class beside those.
	MaxInForce = MaxClasses + 1
	// MaxPercent is how much of a node's memory all quotas can have together.
	MaxPercent = 60

	leastBytes  = 1 << 10
	maxName     = 32
	nameLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	example     = "logins high session:* cart:* quota=10%"
)

// Class is keys that stay within a quota on each node. Without Bytes and Percent, it has the default quota.
type Class struct {
	Name     string
	Patterns []keypattern.Pattern
	Bytes    int64
	Percent  float64
	// Stock marks the class that every node has unasked. Its patterns apply only to keys that fit no other class,
	// and it gets only the memory that the other classes do not use. No text says that.
	Stock bool
}

// ParseAll reads one class from each line.
func ParseAll(lines []string) ([]Class, error) {
	var classes []Class
	for _, line := range lines {
		c, err := Parse(line)
		if err != nil {
			return nil, err
		}
		classes = append(classes, c)
	}

	return classes, CheckTogether(classes)
}

// Parse reads one class.
func Parse(line string) (Class, error) {
	c, err := parse(line)
	if err != nil {
		return c, fmt.Errorf("class %.40q: %w", c.Name, err)
	}

	return c, nil
}

// String is the form that is stored and shown. Parse reads it.
func (c Class) String() string {
	words := []string{c.Name, "high"}
	for _, p := range c.Patterns {
		words = append(words, p.Explicit())
	}

	switch {
	case c.Bytes > 0:
		words = append(words, "quota="+bytesize.Exact(c.Bytes))
	case c.Percent > 0:
		words = append(words, fmt.Sprintf("quota=%g%%", c.Percent))
	}
	return strings.Join(words, " ")
}

func parse(line string) (c Class, err error) {
	name, rest := keypattern.Cut(line)
	rank, rest := keypattern.Cut(rest)
	c.Name = name

	if name == "" || len(name) > maxName || strings.Trim(name, nameLetters) != "" {
		return c, fmt.Errorf("begin with a name of up to %d letters, digits, - and _, as in %s", maxName, example)
	}
	if !strings.EqualFold(rank, "high") {
		return c, fmt.Errorf("the word high must follow the name, as in %s", example)
	}

	for word, rest := keypattern.Cut(rest); word != ""; word, rest = keypattern.Cut(rest) {
		if err := c.add(word); err != nil {
			return c, err
		}
	}
	if n := len(c.Patterns); n == 0 || n > MaxPatterns {
		return c, fmt.Errorf("it has %d patterns; give 1 to %d, as in %s", n, MaxPatterns, example)
	}

	return c, nil
}

// add reads a quota or a pattern.
func (c *Class) add(word string) error {
	if quota, found := strings.CutPrefix(strings.ToLower(word), "quota="); found {
		return c.setQuota(quota)
	}

	p, err := keypattern.Parse(word)
	if err != nil {
		return err
	}

	// A forgotten star or a mistyped option would otherwise be a key, and silently protect nothing.
	if !keypattern.IsExplicit(word) {
		return fmt.Errorf("%.64q is neither a prefix nor quota=SIZE; end a prefix with *, and put a single key in double quotes", word)
	}

	c.Patterns = append(c.Patterns, p)
	return nil
}

func (c *Class) setQuota(text string) (err error) {
	if c.hasQuota() {
		return fmt.Errorf("quota=%.20s is its second quota; give one", text)
	}

	if number, found := strings.CutSuffix(text, "%"); found {
		c.Percent, err = strconv.ParseFloat(number, 64)
	} else {
		c.Bytes, err = bytesize.Parse(text)
	}
	if err != nil || !c.hasQuota() {
		return fmt.Errorf("the quota %.20q must be a size or a share above 0, such as 512mb or 10%%", text)
	}

	// A forgotten unit would otherwise silently protect nothing.
	if c.Percent == 0 && c.Bytes < leastBytes {
		return fmt.Errorf("the quota %.20q is less than 1kb; give a unit, as in 512mb or 10%%", text)
	}

	return nil
}

func (c *Class) hasQuota() bool { return c.Bytes > 0 || c.Percent > 0 }

// CheckTogether says why a node cannot have all of these classes.
func CheckTogether(classes []Class) error {
	if len(classes) > MaxClasses {
		return fmt.Errorf("there are %d classes, limit %d; give one class several patterns", len(classes), MaxClasses)
	}

	names := map[string]bool{}
	holders := map[keypattern.Pattern]string{}
	percent := 0.0

	for _, c := range classes {
		if names[c.Name] {
			return fmt.Errorf("class %q is given twice; list all its patterns in one place", c.Name)
		}
		names[c.Name] = true
		percent += c.Percent

		for _, p := range c.Patterns {
			if holder, taken := holders[p]; taken {
				return fmt.Errorf("the pattern %.64s is given twice; a key can have one class, so change the class %s", p, holder)
			}
			holders[p] = c.Name
		}
	}

	if percent > MaxPercent {
		return fmt.Errorf("the quotas add up to %g%%, limit %d%%; lower them, or use the policy noeviction", percent, MaxPercent)
	}
	return nil
}

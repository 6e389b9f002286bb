package setting

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/notify"
)

const (
	auto    = "auto"
	maxText = 1024 // bytes of a free text

	minMemory         = 16 << 10
	minEmbeddedMemory = 1 << 10 // less was meant in another unit
)

// Kind is a type of value, bound to the field that holds it.
type Kind struct {
	Type      string   // "address", "size", "one of" ...
	Limit     string   // the range in words; "" if there is none
	Choices   []string // of "one of" and "switch"
	Separator string   // between the items of a list; "" for a single value

	keepsSpaces bool // around the text

	field any // pointer
	set   func(text string) (shown string, err error)
	check func(strict bool) error // of what a Go program has put into the field; may be nil
}

// checked adds a condition that applies to text and to Go programs alike.
func (k Kind) checked(check func() error) Kind {
	set := k.set
	k.check = func(bool) error { return check() }
	k.set = func(s string) (string, error) {
		shown, err := set(s)
		if err != nil {
			return "", err
		}
		return shown, check()
	}
	return k
}

// orAuto also accepts "auto", which calls apply or, if that is nil, leaves the field zero.
func (k Kind) orAuto(apply func()) Kind {
	set := k.set
	k.Type, k.Limit = k.Type+" or auto", k.Limit+", or auto"
	k.set = func(s string) (string, error) {
		if !strings.EqualFold(s, auto) {
			return set(s)
		}
		if apply != nil {
			apply()
		}
		return auto, nil
	}
	return k
}

// address is host:port to listen on.
func address(p *string) Kind {
	return Kind{Type: "address", field: p,
		set: func(s string) (string, error) {
			*p = s
			if s == "" {
				return "", nil
			}
			return s, checkHostPort(s, true)
		},
		check: func(bool) error {
			if _, _, err := net.SplitHostPort(*p); err != nil && *p != "" {
				return notAddress(*p)
			}
			return nil
		}}
}

func ip(p *string) Kind {
	const fault = "%q cannot be used; give an IP address of this machine without a port"
	return Kind{Type: "IP address", field: p,
		set: func(s string) (string, error) {
			if s == "" {
				return "", nil
			}
			v, err := netip.ParseAddr(s)
			if err != nil || v.Zone() != "" || v.IsUnspecified() || v.IsMulticast() {
				return "", fmt.Errorf(fault, s)
			}
			*p = v.Unmap().String()
			return *p, nil
		},
		check: func(bool) error { return unless(*p == "" || net.ParseIP(*p) != nil, fault, *p) }}
}

// text never quotes its value in an error, since it may be a secret.
func text(p *string, limit int) Kind {
	check := func(strict bool) error {
		return unless(!strict || len(*p) <= limit, "has %d bytes, limit %d; shorten it", len(*p), limit)
	}
	return Kind{Type: "text", Limit: fmt.Sprintf("up to %d bytes, one line", limit), field: p, check: check,
		set: func(s string) (string, error) {
			if strings.ContainsFunc(s, unicode.IsControl) {
				return "", errors.New("contains a control character; remove it")
			}
			*p = s
			return s, check(true)
		}}
}

func password(p *string) Kind {
	k := text(p, maxText)
	set := k.set
	k.keepsSpaces, k.set = true, func(s string) (string, error) { return set(Password(s)) }
	return k
}

func clusterName(p *string) Kind {
	return text(p, MaxClusterName).checked(func() error {
		return unless(len(*p) <= MaxClusterName && !strings.ContainsAny(*p, "\r\n\x00"), "must be one line of up to %d bytes", MaxClusterName)
	})
}

func secret(p *string, least int) Kind {
	k := text(p, maxText)
	k.Limit = fmt.Sprintf("%d to %d bytes, one line", least, maxText)
	return k.checked(func() error {
		return unless(*p == "" || len(*p) >= least,
			"has %d bytes, at least %d are needed: a shorter one can be guessed; generate one with `openssl rand -hex 32`", len(*p), least)
	})
}

func events(p *string) Kind {
	return text(p, maxText).checked(func() error {
		_, err := notify.ParseEvents(*p)
		return err
	})
}

func oneOf(p *string, choices ...string) Kind {
	return Kind{Type: "one of", Choices: choices, field: p,
		set: func(s string) (_ string, err error) {
			*p, err = parseOneOf(s, choices)
			return *p, err
		},
		check: func(strict bool) error {
			return unless(!strict || slices.Contains(choices, *p), "%q is unknown; choose one of: %s", *p, strings.Join(choices, ", "))
		}}
}

// evictionPolicy is one of the engine's policies, also by Redis's name, or of the program's own.
func evictionPolicy(p *string, custom []string) Kind {
	k := oneOf(p, append(engine.Policies(), custom...)...)
	set, check := k.set, k.check
	k.set = func(s string) (string, error) { return set(engine.OwnPolicyName(strings.ToLower(s))) }
	k.check = func(strict bool) error { return check(strict && engine.OwnPolicyName(*p) == *p) }
	return k
}

// toggle is on or off. As a flag without a value it means on.
func toggle(p *bool) Kind { return boolean("switch", p, "on", "off") }

// toggleOr is a toggle with a third position.
func toggleOr(third string, p *string) Kind {
	return Kind{Type: "switch", Choices: []string{"on", "off", third}, field: p, set: func(s string) (_ string, err error) {
		*p = third
		if !strings.EqualFold(s, third) {
			*p, err = parseSwitch(s, "on", "off")
		}

		return *p, unless(err == nil, "%q is unknown; choose one of: on, off, %s", s, third)
	}}
}

// yesNo is a switch in the words of Redis's CONFIG SET.
func yesNo(p *bool) Kind { return boolean("one of", p, "yes", "no") }

func boolean(typ string, p *bool, yes, no string) Kind {
	return Kind{Type: typ, Choices: []string{yes, no}, field: p, set: func(s string) (string, error) {
		word, err := parseSwitch(s, yes, no)
		*p = word == yes
		return word, err
	}}
}

func count(p *int, lo, hi int64) Kind {
	parse := func(s string) (int64, error) {
		n, err := strconv.ParseInt(s, 10, 64)
		return n, unless(err == nil, "%q is not a whole number; write a whole number from %d to %d", s, lo, hi)
	}
	return integer("count", p, lo, hi, parse, func(n int64) string { return strconv.FormatInt(n, 10) })
}

func size[T int | int64](p *T, lo, hi int64) Kind {
	return integer("size", p, lo, hi, ParseSize, FormatSize)
}

func duration(p *time.Duration, lo, hi time.Duration) Kind {
	return integer("duration", p, lo, hi, parseDuration, time.Duration.String)
}

func integer[T ~int | ~int64, N ~int64](typ string, p *T, lo, hi N, parse func(string) (N, error), format func(N) string) Kind {
	limit := format(lo) + " to " + format(hi)
	inRange := func(n N) error { return unless(lo <= n && n <= hi, "%s is out of range; choose %s", format(n), limit) }
	return Kind{Type: typ, Limit: limit, field: p,
		set: func(s string) (string, error) {
			n, err := parse(s)
			if err != nil {
				return "", err
			}
			*p = T(n)
			return format(n), inRange(n)
		},
		check: func(strict bool) error {
			if strict {
				return inRange(N(*p))
			}
			return unless(*p >= 0, "%v is negative; 0 selects the default", *p)
		}}
}

// converted is a count that the field holds in another form.
func converted[T any](p *T, lo, hi int64, convert func(int) T) Kind {
	var n int
	k := count(&n, lo, hi)
	return Kind{Type: k.Type, Limit: k.Limit, field: p, set: func(s string) (string, error) {
		shown, err := k.set(s)
		*p = convert(n)
		return shown, err
	}}
}

// percentUpTo is a share that the field holds as a fraction.
func percentUpTo(p *float64, most int64) Kind {
	limit := float64(most) / 100
	k := converted(p, 1, most, func(n int) float64 { return float64(n) / 100 })
	set := k.set
	k.set = func(s string) (string, error) { return set(strings.TrimSpace(strings.TrimSuffix(s, "%"))) }
	return k.checked(func() error {
		return unless(*p > 0 && *p <= limit, "%v is out of range; choose a fraction above 0 and up to %v", *p, limit)
	})
}

// luaTimeLimit takes every number that Redis takes. There, 0 or less means no limit.
func luaTimeLimit(p *time.Duration) Kind {
	const most = 60_000

	k := converted(p, 1, most, func(n int) time.Duration { return time.Duration(n) * time.Millisecond })
	set := k.set
	k.set = func(s string) (string, error) {
		if n, err := strconv.ParseInt(s, 10, 64); err == nil && (n <= 0 || n > most) {
			s = strconv.Itoa(most)
		}
		return set(s)
	}
	return k
}

func millis(p *time.Duration) Kind {
	return converted(p, 0, math.MaxInt32, func(n int) time.Duration { return time.Duration(n) * time.Millisecond })
}

// threshold is where a log begins to record: -1 never, 0 always. A zero field would
// select the default, so 0 is stored as the smallest threshold.
func threshold[T ~int64](p *T, unit T) Kind {
	return converted(p, -1, math.MaxInt32, func(n int) T {
		if n < 0 {
			return -1
		}
		return max(T(n)*unit, 1)
	})
}

// logLength stores 0 as -1, because a zero field would select the default.
func logLength(p *int) Kind {
	return converted(p, 0, diagnostics.MaxKept, func(n int) int { return cmp.Or(n, -1) }).checked(func() error {
		return unless(*p <= diagnostics.MaxKept, "%d is out of range; a log keeps at most %d entries", *p, diagnostics.MaxKept)
	})
}

// sampling stores 0 as -1, because a zero field would select the default.
func sampling(p *int) Kind {
	return converted(p, 0, hotkey.MaxSample, func(n int) int { return cmp.Or(n, -1) }).checked(func() error {
		return unless(*p <= hotkey.MaxSample, "%d is out of range; choose at most %d", *p, hotkey.MaxSample)
	})
}

func sizeOrNone(p *int64, most int64) Kind { return orNone(size(p, 0, most), p) }

func durationOrNone(p *time.Duration, most time.Duration) Kind {
	return orNone(duration(p, 0, most), p).checked(func() error {
		return unless(*p <= most, "%v is out of range; choose at most %v", *p, most)
	})
}

// orNone stores 0 as -1, because a zero field would select the default.
func orNone[T ~int | ~int64](k Kind, p *T) Kind {
	return Kind{Type: k.Type, Limit: k.Limit, field: p, set: func(s string) (string, error) {
		shown, err := k.set(s)
		*p = cmp.Or(*p, -1)
		return shown, err
	}}
}

// weight stores 0 as -1, because a zero field would select the default.
func weight(p *float64) Kind {
	limit := fmt.Sprint("0 to ", topology.MaxWeight)
	return Kind{Type: "number", Limit: limit, field: p, set: func(s string) (string, error) {
		f, err := strconv.ParseFloat(s, 64)
		*p = cmp.Or(f, -1)
		return fmt.Sprint(f), unless(err == nil && f >= 0, "%q is not a weight; write a number from %s", s, limit)
	}}.checked(func() error {
		return unless(*p <= topology.MaxWeight, "%g is out of range; choose %s", *p, limit)
	})
}

// Memory is the most that this process may use, and where that limit comes from.
type Memory struct {
	Bytes int64
	Of    string // "machine", "cgroup v1" or "cgroup v2"
}

// memory is a size, or a share of what is available.
func memory(p *int64, available func() (Memory, error)) Kind {
	return Kind{Type: "size or per cent", Limit: "16kb to 1tb, or 1% to 90%", field: p,
		set: func(s string) (shown string, err error) {
			if *p, shown, err = parseMemory(s, available); err != nil {
				return "", err
			}
			if *p < minMemory {
				hint := ""
				if n, _ := strconv.Atoi(s); n > 90 {
					hint = "; did you mean " + s + "mb?"
				} else if n > 0 {
					hint = "; did you mean " + s + "% or " + s + "gb?"
				}
				return "", fmt.Errorf("%s is too little; give at least %s%s", shown, FormatSize(minMemory), hint)
			}
			return shown, unless(*p <= engine.MaxBytesLimit, "%s is too much for one node; give at most 1tb, and run several nodes", shown)
		},
		check: func(bool) error {
			return cmp.Or(unless(*p >= 0, "%d is negative; 0 selects the default", *p),
				unless(*p >= minEmbeddedMemory, "%d bytes are too little for an entry; for megabytes write %[1]d << 20", *p))
		}}
}

// unless returns an error unless ok.
func unless(ok bool, format string, a ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, a...)
}

// Package bytesize owns the spelling of numbers of bytes with units. It never keeps state, so any
// goroutine may call it.
package bytesize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// units are the size suffixes, as Redis has them: a bare letter is decimal,
// with b it is binary; kib and the like say the same without doubt.
var units = []struct {
	suffix string
	bytes  float64
}{
	{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40},
	{"kb", 1 << 10}, {"mb", 1 << 20}, {"gb", 1 << 30}, {"tb", 1 << 40},
	{"ki", 1 << 10}, {"mi", 1 << 20}, {"gi", 1 << 30}, {"ti", 1 << 40}, // as in Kubernetes
	{"k", 1e3}, {"m", 1e6}, {"g", 1e9}, {"t", 1e12}, {"b", 1},
}

// Hint tells a user how to write a size.
const Hint = "write bytes or a unit: 65536, 256kb, 512mb, 1.5gb (kb mb gb are binary, k m g decimal)"

// Parse reads a number of bytes with an optional unit, in any case:
// b, k m g t (powers of 1000), kb mb gb tb and kib mib gib tib (powers of
// 1024). Fractions need a unit and are rounded down to bytes.
func Parse(text string) (int64, error) {
	num, factor := strings.ToLower(strings.TrimSpace(text)), 1.0
	unit := false
	for _, u := range units {
		if rest, ok := strings.CutSuffix(num, u.suffix); ok {
			num, factor, unit = strings.TrimSpace(rest), u.bytes, true
			break
		}
	}
	if n, err := strconv.ParseInt(num, 10, 64); err == nil && n >= 0 && float64(n)*factor < math.MaxInt64 {
		return n * int64(factor), nil
	}
	f, err := strconv.ParseFloat(num, 64)
	if err != nil || !unit || strings.ContainsAny(num, "einxp") || f < 0 || f*factor >= math.MaxInt64 {
		return 0, fmt.Errorf("%q is not a size; %s", text, Hint)
	}
	return int64(f * factor), nil
}

// Format writes a number of bytes for people: the largest binary unit
// that keeps it exact, else one decimal with the largest unit below it.
func Format(n int64) string {
	names := []string{"", "kb", "mb", "gb", "tb"}
	i, exact := 0, n
	for exact != 0 && exact%1024 == 0 && i < len(names)-1 {
		exact, i = exact/1024, i+1
	}
	if exact < 10_000 {
		return strconv.FormatInt(exact, 10) + names[i]
	}
	f := float64(exact)
	for f >= 1024 && i < len(names)-1 {
		f, i = f/1024, i+1
	}
	return strconv.FormatFloat(f, 'f', 1, 64) + names[i]
}

// Exact is Format for a text that will be parsed again: it never rounds.
func Exact(n int64) string {
	short := Format(n)
	if read, _ := Parse(short); read != n {
		return strconv.FormatInt(n, 10)
	}

	return short
}

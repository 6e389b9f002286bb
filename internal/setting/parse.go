package setting

import (
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/engine"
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

const sizeHint = "write bytes or a unit: 65536, 256kb, 512mb, 1.5gb (kb mb gb are binary, k m g decimal)"

// ParseSize reads a number of bytes with an optional unit, in any case:
// b, k m g t (powers of 1000), kb mb gb tb and kib mib gib tib (powers of
// 1024). Fractions need a unit and are rounded down to bytes.
func ParseSize(text string) (int64, error) {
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
		return 0, fmt.Errorf("%q is not a size; %s", text, sizeHint)
	}
	return int64(f * factor), nil
}

// FormatSize writes a number of bytes for people: the largest binary unit
// that keeps it exact, else one decimal with the largest unit below it.
func FormatSize(n int64) string {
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

// parseMemory reads a size, or a share of the available memory such as "60%".
func parseMemory(text string, available func() (Memory, error)) (bytes int64, shown string, err error) {
	num, ok := strings.CutSuffix(text, "%")
	if !ok {
		bytes, err = ParseSize(text)
		return bytes, FormatSize(bytes), err
	}
	percent, err := strconv.ParseFloat(strings.TrimSpace(num), 64)
	if err != nil || !(percent >= 1 && percent <= 90) {
		return 0, "", fmt.Errorf("%q is not a share from 1%% to 90%%; write for example 60%%, since the system needs memory too", text)
	}
	m, err := available()
	if err != nil {
		return 0, "", fmt.Errorf("%s of what? %w; give max-memory as a size, for example 1gb", text, err)
	}
	bytes = min(int64(float64(m.Bytes)*percent/100), engine.MaxBytesLimit)
	return bytes, fmt.Sprintf("%s (%s of %s, %s)", FormatSize(bytes), text, FormatSize(m.Bytes), m.Of), nil
}

func parseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(strings.ToLower(text))
	if _, notNumber := strconv.ParseFloat(text, 64); err != nil && notNumber == nil {
		return 0, fmt.Errorf("%q lacks a unit; add it: %[1]ss or %[1]sms", text)
	}
	return d, unless(err == nil, "%q is not a duration; write for example 500ms, 5s, 2m", text)
}

func parseOneOf(text string, values []string) (string, error) {
	for _, v := range values {
		if strings.EqualFold(text, v) {
			return v, nil
		}
	}
	all := strings.Join(values, ", ")
	if near := Suggest(text, values); near != "" {
		return "", fmt.Errorf("%q is unknown; did you mean %q? (one of: %s)", text, near, all)
	}
	return "", fmt.Errorf("%q is unknown; choose one of: %s", text, all)
}

// parseSwitch reads the usual words for true and false, and returns yes or no.
func parseSwitch(text, yes, no string) (string, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "on", "yes", "true", "1":
		return yes, nil
	case "off", "no", "false", "0":
		return no, nil
	}
	return parseOneOf(text, []string{yes, no})
}

// checkHostPort checks an address. Only one to listen on may leave out the host.
func checkHostPort(text string, listen bool) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return notAddress(text)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > maxPort {
		return fmt.Errorf("%q has no valid port; choose a port from 1 to %d", text, maxPort)
	}
	return unless(host != "" || listen, "%q has no host; write the address at which other nodes reach it", text)
}

func notAddress(text string) error {
	return fmt.Errorf("%q is not an address; write host:port, for example 127.0.0.1:7001 or [::1]:7001", text)
}

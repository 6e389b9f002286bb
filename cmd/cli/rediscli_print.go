package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func isAggregate(v resp.Value) bool {
	return (v.Kind == resp.Array) || (v.Kind == resp.Map) || (v.Kind == resp.Set) || (v.Kind == resp.Push)
}

// rawReply has a line for each value, for programs.
func rawReply(v resp.Value) string {
	if !isAggregate(v) {
		return strings.ReplaceAll(v.Text(), "\r\n", "\n") + "\n"
	}

	var text strings.Builder
	for _, element := range v.Elems {
		text.WriteString(rawReply(element))
	}

	return text.String()
}

// typedReply shows types and nesting, as the prompt of Redis's client does. indent precedes all lines but the first.
func typedReply(v resp.Value, indent string) string {
	switch v.Kind {
	case resp.Null:
		return "(nil)\n"
	case resp.Error:
		return "(error) " + v.Text() + "\n"
	case resp.Integer:
		return "(integer) " + v.Text() + "\n"
	case resp.Bulk:
		return quoteBytes(v.Str) + "\n"
	}

	if !isAggregate(v) {
		return rawReply(v)
	}
	if len(v.Elems) == 0 {
		return "(empty array)\n"
	}

	var text strings.Builder
	width := len(strconv.Itoa(len(v.Elems)))
	for i, element := range v.Elems {
		if i > 0 {
			text.WriteString(indent)
		}

		number := fmt.Sprintf("%*d) ", width, i+1)
		text.WriteString(number + typedReply(element, indent+strings.Repeat(" ", len(number))))
	}

	return text.String()
}

// quoteBytes writes a value so that it can be typed in again.
func quoteBytes(value []byte) string {
	const (
		escaped = "\\\"\n\r\t\a\b"
		letters = `\"nrtab`
	)

	text := []byte{'"'}
	for _, b := range value {
		switch i := strings.IndexByte(escaped, b); {
		case i >= 0:
			text = append(text, '\\', letters[i])
		case (b < ' ') || (b > '~'):
			text = fmt.Appendf(text, `\x%02x`, b)
		default:
			text = append(text, b)
		}
	}

	return string(text) + `"`
}

// answersWithReport reports whether a command's reply is lines for people, which quotes would spoil.
func answersWithReport(args []string) bool {
	words := strings.ToUpper(strings.Join(args[:min(len(args), 2)], " "))

	switch words {
	case "CLIENT LIST", "CLIENT INFO", "CLUSTER INFO", "CLUSTER NODES", "MEMORY DOCTOR", "LATENCY DOCTOR":
		return true
	}
	return strings.EqualFold(args[0], "INFO")
}

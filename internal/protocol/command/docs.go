package command

import (
	"fmt"
	"strings"
)

// docGroups are the sections of the documentation page in their order. The
// names of the groups are Redis's.
var docGroups = []struct{ group, title string }{
	{"string", "Strings"},
	{"bitmap", "Bitmaps"},
	{"hash", "Hashes"},
	{"set", "Sets"},
	{"sorted-set", "Sorted sets"},
	{"list", "Lists"},
	{"generic", "Keys and expiration"},
	{"transactions", "Transactions"},
	{"scripting", "Scripts"},
	{"pubsub", "Pub/Sub"},
	{"connection", "Connection"},
	{"server", "Server"},
	{"cluster", "Cluster"},
}

const docHead = `# Commands

<!-- Written by: go test ./internal/protocol/command -run Docs -update -->

These are the commands that a node answers. Syntax, replies and error texts are those of Redis 7.0
unless noted. "Since" is the Redis version that introduced the command, so that you can tell whether
your client knows it; ring-cache's own commands give its release.

- [Hashes, sets, sorted sets and lists](../develop/compatibility.md#data-types) follow Redis 7.4.
- Commands work in the [database](../develop/compatibility.md#numbered-databases) that the connection has selected.
- The keys of one command must be in one slot, so give them a hash tag such as ` + "`{user:1}`" + `.
  Otherwise the answer is CROSSSLOT, even from a node that is alone.
  [` + "`serve --single`" + `](../start/replace-redis.md#single-mode) has no such rule.
  Cluster clients may split the commands marked *splits* by slot.
- A transaction is atomic, and may use and watch the keys of one slot. It cannot combine commands on
  keys with commands on the whole node, such as KEYS, FLUSHALL and INFO.
- A script is atomic, and may use the slot of its declared keys. One that exceeds
  [its bounds](lua.md#bounds) ends with an error, and its writes are undone.
- PUBLISH reaches the subscribers at all nodes, but its reply counts only those at this one. Shard
  channels (SSUBSCRIBE, SPUBLISH) stay at the owner of their slot. A message is sent at most once, so
  a node that is away or slow does not get it.
- KEYS, SCAN, DBSIZE, RANDOMKEY and FLUSHALL see only the keys of the node that they are sent to, as
  in Redis Cluster.
- See also [Redis compatibility](../develop/compatibility.md) and [Limits](limits.md).
`

// Markdown returns docs/reference/commands.md, the documentation page of all commands
// that clients may use.
func Markdown() string {
	var b strings.Builder
	b.WriteString(docHead)
	for _, g := range docGroups {
		fmt.Fprintf(&b, "\n## %s\n\n| Command | What it does | Since | Time |\n|---|---|---|---|\n", g.title)
		for _, c := range All() {
			if c.Flags&Internal != 0 {
				continue
			}
			if c.Subs == nil && c.Group == g.group {
				writeRow(&b, c)
			}
			for _, s := range c.Subs {
				if s.Group == g.group {
					writeRow(&b, s)
				}
			}
			if c.ID == CommandCmd && c.Group == g.group {
				writeRow(&b, c) // a container that also stands alone
			}
		}
	}
	return b.String()
}

func writeRow(b *strings.Builder, c *Command) {
	summary := c.Summary
	if len(c.Tips) > 0 && c.Tips[0] == "request_policy:multi_shard" {
		summary += " *Splits.*"
	}
	if c.DeprecatedSince != "" {
		summary += fmt.Sprintf(" Deprecated since %s: use %s.", c.DeprecatedSince, c.ReplacedBy)
	}
	cell := strings.NewReplacer("|", `\|`)
	fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", cell.Replace(c.Syntax()), cell.Replace(summary), c.Since, cell.Replace(c.Complexity))
}

// Syntax is the command line in Redis's notation:
// "GETEX key [EX seconds | PX milliseconds | PERSIST]".
func (c *Command) Syntax() string {
	var b strings.Builder
	if c.Parent != nil {
		b.WriteString(strings.ToUpper(c.Parent.Name) + " ")
	}
	b.WriteString(strings.ToUpper(c.Name))
	for _, a := range c.Args {
		b.WriteByte(' ')
		b.WriteString(a.syntax())
	}
	return b.String()
}

func (a Arg) syntax() string {
	var s string
	switch a.Type {
	case "pure-token":
		s = a.Token
	case "oneof":
		s = joinArgs(a.Args, " | ")
		if a.Token != "" {
			s = a.Token + " <" + s + ">"
		} else if !a.Optional && !a.Multiple {
			s = "<" + s + ">"
		}
	case "block":
		s = joinArgs(a.Args, " ")
		if a.Token != "" {
			s = a.Token + " " + s
		}
	default:
		s = a.Name
		if a.Token != "" {
			s = a.Token + " " + s
		}
	}
	if a.Multiple {
		more := s
		if !a.MultipleToken {
			more = strings.TrimPrefix(s, a.Token+" ")
		}
		s += " [" + more + " ...]"
	}
	if a.Optional {
		s = "[" + s + "]"
	}
	return s
}

func joinArgs(args []Arg, sep string) string {
	parts := make([]string, len(args))
	for i, a := range args {
		parts[i] = a.syntax()
	}
	return strings.Join(parts, sep)
}

// HelpLines are the lines of HELP of a container, in the form in which Redis
// gives them: a head, then syntax and explanation of each subcommand.
func (c *Command) HelpLines() []string {
	lines := []string{strings.ToUpper(c.Name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"}
	for _, s := range c.Subs {
		_, syntax, _ := strings.Cut(s.Syntax(), " ")
		lines = append(lines, syntax, "    "+s.Summary)
	}
	return lines
}

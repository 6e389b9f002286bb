package replycode

import "strings"

// A tool or a proxy may be talking to Redis, or to a node of another release. It asks, and passes the text
// of the refusal to one of these functions.

// UnknownCommand reports whether an error says that the server lacks the command.
func UnknownCommand(text string) bool { return strings.HasPrefix(text, "ERR unknown command") }

// UnknownSubcommand reports whether an error says that the server lacks the subcommand.
func UnknownSubcommand(text string) bool { return strings.Contains(text, "unknown subcommand") }

// Unknown reports whether an error says that the server lacks the command or its subcommand.
func Unknown(text string) bool { return strings.HasPrefix(text, "ERR unknown ") }

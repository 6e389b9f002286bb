package feature

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Releases cf9d9d1, c39995a and 46a1007 send no level. This file recognises them by what they do
// send. It is closed: a new feature gets a step, and its users ask before they send.

// legacyOfGossip goes by the flag that 46a1007 sets in its metadata.
func legacyOfGossip(extended bool) Level {
	if extended {
		return Collections
	}

	return Strings
}

// legacyOfAuth goes by the fingerprint of the secret in use, which 46a1007 was the first to tell.
func legacyOfAuth(reply resp.Value) Level {
	if _, ok := reply.Find("uses"); ok {
		return Collections
	}

	return Strings
}

// What came before 46a1007 has no steps, and tools and proxies see no level at all. They ask, and
// pass the text of the refusal to one of the functions below.

// UnknownCommand reports whether an error says that the server lacks the command.
func UnknownCommand(text string) bool { return strings.HasPrefix(text, "ERR unknown command") }

// UnknownSubcommand reports whether an error says that the server lacks the subcommand.
func UnknownSubcommand(text string) bool { return strings.Contains(text, "unknown subcommand") }

// Unknown reports whether an error says that the server lacks the command or its subcommand.
func Unknown(text string) bool { return strings.HasPrefix(text, "ERR unknown ") }

// UnknownOption reports whether the error to a well-formed command says that the server lacks one
// of its words.
func UnknownOption(text string) bool { return strings.HasPrefix(text, "ERR syntax error") }

// UnknownRelay reports whether a member lacks RC.RELAY itself, and not the command that it carried.
func UnknownRelay(text string) bool { return strings.HasPrefix(text, "ERR unknown command 'RC.RELAY") }

// UnknownQuestion reports whether an error says that a member lacks this question of RC.RING.
func UnknownQuestion(text, question string) bool {
	return strings.HasSuffix(text, "does not know RC.RING "+question)
}

package main

import (
	"errors"
	"strings"
)

// invocation is the command line of sh.
type invocation struct {
	options []string // as `set` takes them
	name    string   // $0
	params  []string // $1 and so on

	// Without either of these, commands come from the standard input.
	command *string // the text of -c
	path    string  // of a script

	interactive bool // -i
}

func parseArguments(name string, args []string) (invocation, error) {
	inv := invocation{name: name}
	letters, rest := inv.cutOptions(args)
	inv.interactive = strings.Contains(letters, "i")

	switch {
	case strings.Contains(letters, "c"):
		if len(rest) == 0 {
			return inv, errors.New("-c lacks its command; write sh -c 'COMMAND'")
		}

		inv.command = &rest[0]
		if len(rest) > 1 {
			inv.name = rest[1]
			inv.params = rest[2:]
		}
	case (len(rest) > 0) && !strings.Contains(letters, "s"):
		inv.path = rest[0]
		inv.name = rest[0]
		inv.params = rest[1:]
	default:
		inv.params = rest
	}

	return inv, nil
}

// cutOptions keeps the options that `set` has too, and returns the letters of the others. Of those,
// -l does nothing, since the image has no profile to read.
func (inv *invocation) cutOptions(args []string) (letters string, rest []string) {
	for (len(args) > 0) && (strings.HasPrefix(args[0], "-") || strings.HasPrefix(args[0], "+")) {
		word := args[0]
		args = args[1:]
		if (word == "-") || (word == "--") {
			break
		}

		for _, letter := range word[1:] {
			if strings.ContainsRune("cils", letter) {
				letters += string(letter)
				continue
			}

			inv.options = append(inv.options, word[:1]+string(letter))
			if (letter == 'o') && (len(args) > 0) {
				inv.options = append(inv.options, args[0])
				args = args[1:]
			}
		}
	}

	return letters, args
}

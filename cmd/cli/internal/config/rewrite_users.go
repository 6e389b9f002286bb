package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
	"github.com/ringcache/ringcache/internal/transport/acl"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Users come from the password, the file, its includes, flags and variables, and override each other.
// So a rewrite does not reason about them: it loads its draft, and compares the users of that.

// users returns those that a node with this configuration starts with.
func (c *Config) users() (*acl.Users, error) {
	o := &c.Options
	if info, err := os.Stat(o.ACLFile); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("aclfile can be read only once")
	}
	return server.Rehearse(server.Options{Password: o.Password, Users: o.Users, ACLFile: o.ACLFile})
}

// usersOfDraft returns the users of the next start as lines of an ACL file, if the file had this text.
func (c *Config) usersOfDraft(text string) ([]string, error) {
	next, err := c.loadDraft(text)
	if err != nil {
		return nil, err
	}

	users, err := next.users()
	if err != nil {
		return nil, err
	}
	return users.Lines(), nil
}

// rewrittenWithUsers is rewritten for values that may have the key users.
func (c *Config) rewrittenWithUsers(name string, old []byte, values map[string]string) (string, error) {
	others := maps.Clone(values)
	delete(others, "users")
	text, err := c.rewritten(name, old, others)
	if err != nil {
		return "", err
	}

	var running server.Options
	switch password, changed := values["password"]; {
	case values["users"] != "":
		running.Users = strings.Split(values["users"], ";")
	case changed && c.redisFile && c.Options.ACLFile == "" && len(c.Options.Users) == 0:
		running.Password = password // as in Redis, it has to outlast a --requirepass
	default:
		return text, nil
	}

	users, err := server.Rehearse(running)
	if err != nil {
		return "", err
	}
	return c.withUsers(text, users.Lines())
}

// withUsers returns a text that gives exactly these users.
func (c *Config) withUsers(text string, want []string) (string, error) {
	if got, err := c.usersOfDraft(text); err != nil || slices.Equal(got, want) {
		return text, err
	}

	// What the password or an include gives already is left out. A needless line for the user default
	// would take the effect from a later edit of the password.
	elsewhere, _ := c.usersOfDraft(c.replaceUsers(text, nil)) // if that is not valid, all are written
	own := slices.DeleteFunc(slices.Clone(want), func(user string) bool { return slices.Contains(elsewhere, user) })
	text = c.replaceUsers(text, own)

	const advice = "users of an include, a flag or a variable must be changed there"
	got, err := c.usersOfDraft(text)
	if err != nil {
		return "", fmt.Errorf("%w; %s", err, advice)
	}
	if !slices.Equal(got, want) {
		return "", fmt.Errorf("%s would not give the present users and stays as it was; %s", c.input.File, advice)
	}
	return text, nil
}

// yamlUsers matches the key users up to the last line of its value, with the comments in between.
var yamlUsers = regexp.MustCompile(`(?m)^["']?users["']? *:.*\n(?:(?:#.*\n|\n)*(?:[ \t\]]|- ).*\n)*`)

// replaceUsers puts lines of an ACL file in the place of the file's users.
func (c *Config) replaceUsers(text string, users []string) string {
	if c.redisFile {
		return redisconf.ReplaceUsers(text, rewriteHead, users)
	}

	text = yamlUsers.ReplaceAllString(strings.TrimSuffix(text, "\n")+"\n", "")
	if len(users) > 0 {
		text += "users:\n"
	}
	for _, user := range users {
		text += "  - '" + strings.ReplaceAll(strings.TrimPrefix(user, "user "), "'", "''") + "'\n"
	}
	return text
}

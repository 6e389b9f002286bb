package introspect

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/transport/server"
)

// rewriteWithUsers saves values, and the users if they have changed. An operator who gets OK
// believes that a deleted user stays deleted.
func (s *Service) rewriteWithUsers(values map[string]string) error {
	save := s.o.Diagnostics.Rewrite
	if s.server == nil {
		return save(values)
	}

	users := s.server.Users().Lines()
	if slices.Equal(users, s.config.firstUsers) {
		return save(values)
	}

	// As in Redis, an ACL file is left to ACL SAVE, which scripts may well send afterwards.
	if s.o.ACLFile != "" {
		if !s.nextStartHas(users) {
			s.o.Logger.Warn("CONFIG REWRITE does not write aclfile: the changes of users and passwords are lost at the next start unless you run ACL SAVE")
		}
		return save(values)
	}

	neverHadUsers := len(s.o.Users) == 0 && s.config.firstUsers != nil
	if neverHadUsers && s.nextStartHas(users) { // the password says it all
		return save(values)
	}

	for i, line := range users {
		if strings.Contains(line, ";") {
			return errors.New("a user's name or pattern has a semicolon, which only an aclfile can hold")
		}
		users[i] = strings.TrimPrefix(line, "user ")
	}
	values["users"] = strings.Join(users, ";")

	err := save(values)
	if err == nil {
		s.config.firstUsers = nil
	}
	return err
}

// nextStartHas reports whether the present password and the ACL file, if any, give these users.
func (s *Service) nextStartHas(users []string) bool {
	if info, err := os.Stat(s.o.ACLFile); err == nil && !info.Mode().IsRegular() {
		return false // a pipe would block
	}

	next, err := server.Rehearse(server.Options{Password: *s.config.password.Load(), ACLFile: s.o.ACLFile})
	return err == nil && slices.Equal(next.Lines(), users)
}

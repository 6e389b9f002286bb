package server

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

const (
	noPerm       = "NOPERM this user has no permissions to "
	noPermScript = "ERR The user executing the script can't "
	noPermLater  = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: no permission to "
)

// denial is Redis's error for a refused command: sent directly, called by a script, or queued
// before the rules changed. All are empty for a command that is allowed.
type denial struct{ direct, script, queued string }

// CheckUsers tells what is wrong with Options.Users and Options.ACLFile, without
// reading the file.
func CheckUsers(lines []string, file string) error {
	if file != "" && len(lines) > 0 {
		return errors.New("users are configured both directly and in an ACL file; choose one")
	}
	_, err := acl.New().Load("users", userLines(lines))
	return err
}

func userLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return "user " + strings.Join(lines, "\nuser ")
}

// loadUsers makes the users that the options describe. A file that does not exist
// is an error: an operator who named one expects its users.
func loadUsers(o *Options) (*acl.Users, error) {
	users := acl.New()
	users.SetPassword(o.Password)
	if bare := strings.TrimSpace(o.Password); bare != o.Password && bare != "" {
		// Releases up to c39995a dropped the spaces around a password, and their clients go on without.
		_ = users.Set(acl.DefaultName, []string{">" + bare}) // a valid rule
	}
	if err := CheckUsers(o.Users, o.ACLFile); err != nil {
		return nil, fmt.Errorf("server: %w: %w", errs.ErrConfig, err)
	}
	_, _ = users.Load("users", userLines(o.Users)) // checked
	if o.ACLFile != "" {
		text, err := readUsers(o.ACLFile)
		if err == nil {
			_, err = users.Load(o.ACLFile, text)
		}
		if err != nil {
			return nil, fmt.Errorf("server: %w: users: %w", errs.ErrConfig, err)
		}
	}
	return users, nil
}

func readUsers(path string) (string, error) {
	text, err := textfile.ReadUpTo(path, acl.MaxFile)
	return string(text), err
}

// writeUsers replaces the file in one step, so that a crash leaves the old or the
// new one.
func writeUsers(path string, lines []string) error {
	return textfile.Replace(path, []byte(strings.Join(lines, "\n")+"\n"))
}

// Users returns the server's users.
func (s *Server) Users() *acl.Users { return s.users }

// openDefault reports whether the user "default" needs no password.
func (s *Server) openDefault() bool {
	return s.users.Open() && s.o.Login == nil
}

func (s *Session) rules() *acl.Rules { return s.user.Load().Rules() }

// Rules returns those of the session's user. Any goroutine may call it.
func (s *Session) Rules() *acl.Rules { return s.rules() }

// UserName returns the name of the session's user. Any goroutine may call it.
func (s *Session) UserName() string { return s.user.Load().Name() }

// Restricted reports whether ACL rules limit what the session may do.
func (s *Session) Restricted() bool { return !s.peer && !s.rules().Unrestricted }

// MayRead reports whether the session's user has read access to a key, given by its name of package
// dbkey. Any goroutine may call it.
func (s *Session) MayRead(key string) bool {
	r := s.rules()
	return s.IsPeer() || r.Unrestricted || r.Reads([]byte(key))
}

// ReadableIn implements keypattern.Reader. Any goroutine may call it.
func (s *Session) ReadableIn(key string, prefix bool) (some []dbkey.DB, all bool) {
	if s.IsPeer() {
		return nil, true
	}
	return s.rules().ReadableIn(key, prefix)
}

// check applies the user's rules to a command, and adds a refusal to the ACL log unless context
// is empty.
func (s *Session) check(db dbkey.DB, cmd *command.Command, args [][]byte, context string) (texts denial) {
	if !s.Restricted() {
		return denial{}
	}
	d, object := s.rules().CheckIn(db, cmd, args), ""
	switch d.Reason {
	case acl.Allowed:
		return denial{}
	case acl.DeniedDatabase:
		object, texts = databaseName(d), denial{
			noPerm + "access database " + databaseName(d),
			noPermScript + "access database " + databaseName(d),
			noPermLater + "access database " + databaseName(d)}
	case acl.DeniedKey:
		object, texts = string(args[d.Arg]), denial{
			noPerm + "access one of the keys used as arguments",
			noPermScript + "access at least one of the keys mentioned in the command arguments",
			noPermLater + "touch the specified keys"}
	case acl.DeniedChannel:
		object, texts = string(args[d.Arg]), denial{
			noPerm + "access one of the channels used as arguments",
			noPermScript + "publish to the channel mentioned in the command",
			noPermLater + "access one of the channels used as arguments"}
	default:
		object, texts = cmd.FullName(), denial{
			noPerm + "run the '" + cmd.FullName() + "' command",
			noPermScript + "run this command or subcommand",
			noPermLater + "execute the command or subcommand"}
	}
	if context != "" {
		s.note(d.Reason, context, object, s.UserName())
	}
	return texts
}

// databaseName names the database for which a command was refused.
func databaseName(d acl.Denial) string {
	if d.Arg == acl.AllDatabases {
		return "*"
	}
	return strconv.Itoa(d.Arg)
}

// permit reports whether the user may execute a command, and answers if not.
func (s *Session) permit(cmd *command.Command, args [][]byte) bool {
	refusal := s.check(s.nextDB(), cmd, args, s.context()).direct
	if refusal != "" {
		s.w.Error(refusal)
	}
	return refusal == ""
}

func (s *Session) context() string {
	if s.multi != nil {
		return "multi"
	}
	return "toplevel"
}

func (s *Session) note(r acl.Reason, context, object, user string) {
	s.last.Store(s.lastSeen)
	client := strings.TrimSuffix(string(s.appendInfo(nil)), "\n")
	s.srv.users.Note(s.srv.o.Now(), acl.Entry{Reason: r, Context: context, Object: object, User: user, Client: client})
}

// killSubscribers ends the sessions with a subscription that their user's rules no
// longer allow.
func (s *Session) killSubscribers() {
	var cut []*Session
	h := &s.srv.hub
	h.mu.RLock()
	for t := range h.names {
		for name, listeners := range h.names[t] {
			for c := range listeners {
				if !c.IsPeer() && !c.rules().Channel([]byte(name), topic(t) == onPattern) {
					cut = append(cut, c)
				}
			}
		}
	}
	h.mu.RUnlock()
	s.kill(cut)
}

// killUser ends the sessions of a user who is gone. The caller's own ends after its
// reply.
func (s *Session) killUser(u *acl.User) {
	s.kill(slices.DeleteFunc(s.srv.snapshot(), func(c *Session) bool { return c.user.Load() != u }))
}

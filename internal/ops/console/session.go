package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

const (
	sessionTime = 8 * time.Hour
	seatTime    = 30 * time.Second // a session that has not asked for so long does not count
	maxTickets  = 256
	maxSpent    = 4096
	defaultUser = "default"
	// voidHere marks a session that this node's users do not match. Those of other nodes may.
	voidHere = "here "
	// loggedIn marks a session that has begun. Logouts are kept in memory only, so a session holds only while some
	// console remembers its login too. When the last one that knew of a logout has ended, so has the session.
	loggedIn = "login "
)

// session is the content of the cookie.
type session struct {
	ID    string // "" for somebody who only looks, without a login
	User  string
	Rules string // the user's fingerprint at the login
}

// fingerprint changes with a user's passwords and permissions. It is "" for a user who
// cannot log in.
func (c *Console) fingerprint(user string) string {
	rules := c.node.Rules(user)
	if rules == nil || !rules.On() {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(rules.Line(user))))
}

func (c *Console) newSession(user string) string {
	return c.sealer.seal("session", sessionTime, session{ID: rand.Text(), User: user, Rules: c.fingerprint(user)})
}

// openSession returns the zero session unless text is a valid one.
func (c *Console) openSession(text string) (s session) {
	if !c.sealer.open("session", text, &s) || s.Rules == "" || c.spent.has(s.ID) || c.spent.has(voidHere+s.ID) {
		return session{}
	}
	if s.Rules != c.fingerprint(s.User) {
		c.spent.put(voidHere+s.ID, "", true) // also if the change is undone
		return session{}
	}
	return s
}

// Ticket returns a word that logs the user in at this node, once and within a minute.
func (c *Console) Ticket(user string) string {
	ticket := rand.Text()
	c.tickets.put(ticket, c.newSession(user), true)
	return ticket
}

// redeem returns the sealed session that a ticket stands for; "" if there is none.
func (c *Console) redeem(ticket string) string {
	if c.linkLasts() && subtle.ConstantTimeCompare([]byte(ticket), []byte(c.o.LastingTicket)) == 1 {
		return c.newSession(defaultUser)
	}
	return c.tickets.take(ticket)
}

func (c *Console) linkLasts() bool { return c.o.LastingTicket != "" && c.node.Open() }

// cookieName tells clusters and ports apart: browsers send a host's cookies to all its ports.
func (c *Console) cookieName(r *call) string {
	return fmt.Sprintf("ringcache-%.4x-%s", sha256.Sum256([]byte(c.o.Cluster)), cmp.Or((&url.URL{Host: r.Host}).Port(), "0"))
}

// setCookie names no path, so the browser takes that of the API, whatever prefix a proxy adds.
func (c *Console) setCookie(r *call, value string, seconds int) {
	http.SetCookie(r.w, &http.Cookie{Name: c.cookieName(r), Value: value, MaxAge: seconds, HttpOnly: true, Secure: r.secure, SameSite: http.SameSiteStrictMode})
}

func (c *Console) sessionOf(r *call) session {
	cookie, err := r.Cookie(c.cookieName(r))
	if err != nil {
		return session{}
	}
	return c.openSession(cookie.Value)
}

// authenticate fills in the call's session.
func (c *Console) authenticate(r *call) error {
	r.session = c.sessionOf(r)
	if r.ID != "" {
		answered := c.askMembers(r)
		switch known := c.spent.has(loggedIn + r.ID); {
		case c.spent.has(r.ID), !known && answered:
			r.session = session{}
		case !known:
			return failf(http.StatusServiceUnavailable, "busy", "the other nodes have not confirmed your login yet; try again in 3 seconds")
		}
	}
	switch {
	case r.ID != "":
		return c.seat(r)
	case r.local && c.node.Open():
		r.User = defaultUser
		return nil
	}
	refusal := *errLogin
	refusal.Access = c.accessOf(defaultUser) // for the command that prints a link
	return &refusal
}

// Spent reports whether a session has logged in or out, or a plan has been confirmed, as far as this node
// knows. With spend that is so from now on.
func (c *Console) Spent(id string, spend bool) bool {
	if !spend {
		return c.spent.has(id)
	}
	c.seats.take(id)
	_, already := c.spent.put(id, "", true)
	return already
}

// askMembers learns of a login or a logout that this node may have missed: before a change, and when
// a session is new here. A page that only looks does not wait for a silent member; the result is false then.
func (c *Console) askMembers(r *call) (answered bool) {
	id := r.ID
	ask := func() (*answer, error) {
		ended := c.o.Spent(id, false)
		c.Spent(id, ended)
		if !ended && !c.spent.has(loggedIn+id) {
			c.Spent(loggedIn+id, c.o.Spent(loggedIn+id, false))
		}
		return nil, nil
	}

	if r.Method == http.MethodPost {
		_, _ = ask()
		return true
	}
	if c.seats.has(id) && c.spent.has(loggedIn+id) {
		return true
	}

	e, _ := c.cache.start("session "+id, time.Second, ask)
	if e == nil {
		return false
	}
	await.Within(r.Context(), patience, e.done)

	return e.finished()
}

// announceLogin tells the members of a session, so that it outlasts this node. It does not wait for a silent one.
func (c *Console) announceLogin(r *call) {
	mark := loggedIn + r.ID
	c.Spent(mark, true)

	tell := func() (*answer, error) {
		c.o.Spent(mark, true)
		return nil, nil
	}
	if e, _ := c.cache.start(mark, time.Second, tell); e != nil {
		await.Within(r.Context(), patience, e.done)
	}
}

func (c *Console) seat(r *call) error {
	if seated, _ := c.seats.put(r.ID, "", false); !seated {
		return busy("sessions", maxSessions)
	}
	return nil
}

func (c *Console) login(r *call) (*answer, error) {
	var form struct{ User, Password, Ticket string }
	if err := r.decode(&form); err != nil {
		return nil, err
	}
	text, refusal := "", failf(http.StatusUnauthorized, "password", "wrong user or password; a user without a password needs the link that `ringcache console` prints")
	if form.Ticket != "" {
		text, refusal = c.redeem(form.Ticket), failf(http.StatusUnauthorized, "ticket", "the link has been used, is older than a minute, or is another node's; run `ringcache console` again")
	} else {
		ip := r.from.Addr().As16()
		waiting := &c.logins[crc32.ChecksumIEEE(ip[:])%loginLanes]
		defer waiting.Add(-1)
		if waiting.Add(1) > maxLogins {
			return nil, busy("logins at a time from one address", maxLogins)
		}
		// Sealed first: if the password changes during the check, the session is void.
		user := cmp.Or(form.User, defaultUser)
		text = c.newSession(user)
		if !c.node.Login(r.from, user, form.Password) {
			return nil, refusal
		}
	}
	r.session = c.openSession(text)
	if r.ID == "" {
		return nil, refusal
	}
	c.seats.take(c.sessionOf(r).ID)
	if err := c.seat(r); err != nil {
		return nil, err
	}
	c.announceLogin(r)
	c.setCookie(r, text, int(sessionTime.Seconds()))
	c.o.OnLogin(r.User, r.from.Addr())
	return c.describe(r)
}

func (c *Console) logout(r *call) (*answer, error) {
	if s := c.sessionOf(r); s.ID != "" {
		c.Spent(s.ID, true) // even if this node is no member any more
		c.o.Spent(s.ID, true)
	}
	c.setCookie(r, "", -1)
	return marshal(struct{}{})
}

// describe tells a page who it is, and which changes it should offer.
func (c *Console) describe(r *call) (*answer, error) {
	may := map[string]bool{}
	for name, k := range kinds {
		if k.deletes != command.None {
			may[name] = r.ID != "" && c.offersDeletion(r.User, k.deletes)
			continue
		}
		may[name] = r.ID != "" && !(c.o.Single && k.movesSlots()) && c.node.May(r.User, k.words(make([]string, k.args))...)
	}
	return marshal(map[string]any{"cluster": c.o.Cluster, "addr": c.o.Addr, "user": r.User, "logged_in": r.ID != "", "single": c.o.Single, "may": may,
		"connection": shellLine(c.connection(r.User)),
		"access":     c.accessOf(r.User),
		"dev":        c.linkLasts()})
}

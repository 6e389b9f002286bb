package server

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// client executes a subcommand of CLIENT.
func (s *Session) client(cmd *command.Command, args [][]byte) {
	w := &s.w
	switch cmd.ID {
	case command.ClientID:
		w.Int(int64(s.id))
	case command.ClientGetName:
		if name := s.Name(); name != "" {
			w.BulkString(name)
		} else {
			w.Null()
		}
	case command.ClientSetName:
		if fault := nameFault(args[2], errBadName); fault != "" {
			w.Error(fault)
			return
		}
		s.change(func(p *profile) { p.name = string(args[2]) })
		w.Simple("OK")
	case command.ClientSetInfo:
		s.clientSetInfo(args)
	case command.ClientInfo:
		s.last.Store(cmd)
		w.Verbatim("txt", string(s.appendInfo(nil)))
	case command.ClientList:
		s.last.Store(cmd)
		s.clientList(args)
	case command.ClientNoEvict:
		s.clientSwitch(args[2], func(on bool) { s.change(func(p *profile) { p.noEvict = on }) })
	case command.ClientNoTouch:
		s.clientSwitch(args[2], s.noTouch.Store)
	case command.ClientCapa:
		s.clientCapa(args[2:])
	case command.ClientPause:
		s.clientPause(args)
	case command.ClientUnpause:
		s.srv.pause.end()
		w.Simple("OK")
	case command.ClientUnblock:
		s.clientUnblock(args)
	case command.ClientTracking:
		s.clientTracking(args)
	case command.ClientCaching:
		s.clientCaching(args[2])
	case command.ClientLease:
		s.clientLease(args[2])
	case command.ClientTrackingInfo:
		s.trackingInfo()
	case command.ClientGetRedir:
		w.Int(s.tracks.Load().redirection())
	case command.ClientReply:
		s.clientReply(args[2])
	case command.ClientKill:
		s.clientKill(args)
	case command.ClientHelp:
		s.help("CLIENT", clientHelp)
	default:
		w.Error("ERR unknown command '" + cmd.FullName() + "'")
	}
}

func (s *Session) clientSetInfo(args [][]byte) {
	attr, value := args[2], args[3]
	set := func(p *profile) { p.libName = string(value) }
	switch {
	case isWord(attr, "LIB-NAME"):
	case isWord(attr, "LIB-VER"):
		set = func(p *profile) { p.libVersion = string(value) }
	default:
		s.w.Error("ERR Unrecognized option '" + string(attr) + "'")
		return
	}
	bad := "ERR " + string(attr) + " cannot contain spaces, newlines or special characters."
	if fault := nameFault(value, bad); fault != "" {
		s.w.Error(fault)
		return
	}
	s.change(set)
	s.w.Simple("OK")
}

// clientCapa is Valkey's CLIENT CAPA. Unknown capabilities are ignored.
func (s *Session) clientCapa(words [][]byte) {
	if s.declareSums(words) {
		return
	}
	for _, word := range words {
		s.declareOrder(word)
		s.declareReading(word)
		s.declareFeed(word)
		s.declareReplicaAge(word)
		if isWord(word, "TRYAGAIN") {
			s.change(func(p *profile) { p.triesAgain = true })
		}
		if isWord(word, "FRESH") {
			s.change(func(p *profile) { p.readsFresh = true })
		}
	}
	s.w.Simple("OK")
}

func (s *Session) clientSwitch(arg []byte, set func(bool)) {
	on := isWord(arg, "ON")
	if !on && !isWord(arg, "OFF") {
		s.w.Error(errSyntax)
		return
	}
	set(on)
	s.w.Simple("OK")
}

func (s *Session) clientReply(mode []byte) {
	switch {
	case isWord(mode, "ON"):
		s.replyOff, s.skip = false, false
		s.w.Simple("OK")
	case isWord(mode, "OFF"):
		s.replyOff = true
	case isWord(mode, "SKIP"):
		s.skipNext = !s.replyOff
	default:
		s.w.Error(errSyntax)
	}
}

// subscribes reports whether the session has any subscription. Any goroutine may call it.
func (s *Session) subscribes() bool {
	channels, shards, patterns := s.srv.hub.counts(s)
	return channels+shards+patterns > 0
}

// clients returns the sessions that match all filters, without those of peers. A session that is
// ending counts only while it has unread replies, so that it can be found and killed.
func (s *Server) clients(filters ...filter) []*Session {
	return slices.DeleteFunc(s.snapshot(), func(c *Session) bool {
		return c.IsPeer() || c.stop.Load() == stopCut || c.retired.Load() && c.transport.queued() <= flushSlice ||
			slices.ContainsFunc(filters, func(matches filter) bool { return !matches(c) })
	})
}

// KeysAskedWithin reports whether a connected client's last command was for a key, and so recent.
// Clients that retry by themselves do not count, nor do those whose ID except accepts.
func (s *Server) KeysAskedWithin(span time.Duration, except func(id uint64) bool) bool {
	now := s.o.Now()

	return slices.ContainsFunc(s.clients(), func(c *Session) bool {
		cmd := c.last.Load()
		keyed := cmd != nil && (cmd.FirstKey > 0 || len(cmd.KeySpecs) > 0 || cmd.ID == command.Exec || cmd.ID == command.Wait)
		idle := now.Sub(c.created()).Milliseconds() - c.active.Load()

		return keyed && idle < span.Milliseconds() && !c.TriesAgain() && !except(c.id)
	})
}

// filter selects sessions for CLIENT LIST and CLIENT KILL.
type filter func(*Session) bool

// parseFilter reads one option, whose name is in upper case.
func (s *Server) parseFilter(name string, value []byte) (_ filter, fault string) {
	n, isInt := resp.ParseInt(value)
	switch name {
	case "ID":
		if n < 1 {
			return nil, "ERR client-id should be greater than 0"
		}
		return func(c *Session) bool { return c.id == uint64(n) }, ""
	case "TYPE":
		kind := strings.ToUpper(string(value))
		if !slices.Contains([]string{"NORMAL", "PUBSUB", "MASTER", "REPLICA", "SLAVE"}, kind) {
			return nil, "ERR Unknown client type '" + string(value) + "'"
		}
		return func(c *Session) bool {
			return kind == "PUBSUB" && c.subscribes() || kind == "NORMAL" && !c.subscribes()
		}, ""
	case "MAXAGE":
		if !isInt {
			return nil, "ERR maxage is not an integer or out of range"
		} else if n < 1 {
			return nil, "ERR maxage must be greater than 0"
		}
		return func(c *Session) bool { return int64(s.o.Now().Sub(c.created())/time.Second) >= n }, ""
	case "ADDR":
		return func(c *Session) bool { return addrText(c.remote) == string(value) }, ""
	case "LADDR":
		return func(c *Session) bool { return addrText(c.local) == string(value) }, ""
	case "USER":
		if s.users.Get(string(value)) == nil {
			return nil, "ERR No such user '" + string(value) + "'"
		}
		return func(c *Session) bool { return c.UserName() == string(value) }, ""
	}
	return nil, errSyntax
}

func (s *Session) clientList(args [][]byte) {
	matches, fault := filter(func(*Session) bool { return true }), ""
	switch {
	case len(args) == 2:
	case len(args) == 4 && isWord(args[2], "TYPE"):
		matches, fault = s.srv.parseFilter("TYPE", args[3])
	case len(args) > 3 && isWord(args[2], "ID"):
		wanted := map[uint64]bool{}
		for _, a := range args[3:] {
			id, ok := resp.ParseInt(a)
			if !ok {
				fault = "ERR Invalid client ID"
			}
			wanted[uint64(id)] = true
		}
		matches = func(c *Session) bool { return wanted[c.id] }
	default:
		fault = errSyntax
	}
	if fault != "" {
		s.w.Error(fault)
		return
	}
	var text []byte
	for _, c := range s.srv.clients(matches) {
		text = c.appendInfo(text)
	}
	s.w.Verbatim("txt", string(text))
}

// appendInfo appends the session's line of CLIENT LIST. Any goroutine may call it.
func (s *Session) appendInfo(b []byte) []byte {
	now := s.srv.o.Now().Sub(s.created())
	p := s.profile.Load()
	tr := s.tracks.Load()
	channels, shards, patterns := s.srv.hub.counts(s)
	b = fmt.Appendf(b, "id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d",
		s.id, addrText(s.remote), addrText(s.local), p.name, int64(now.Seconds()),
		max(0, (now.Milliseconds()-s.active.Load())/1000), s.flags(p, tr, channels+shards+patterns > 0), s.DB(), channels, patterns, shards, s.queued.Load()-1)
	out := s.transport.queued() + s.pushBytes()
	held := s.held.Load()
	return fmt.Appendf(b, " qbuf=%d qbuf-free=%d argv-mem=0 multi-mem=0 rbs=%d rbp=%d obl=0 oll=0 omem=%d tot-mem=%d events=r cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s\n",
		s.pending.Load(), max(0, held-int64(s.pending.Load())), held, held, out, held+int64(out),
		commandName(s.last.Load()), shownName(s.UserName()), tr.redirection(), p.proto, p.libName, p.libVersion)
}

// flags are the letters of CLIENT LIST, in Redis's order.
func (s *Session) flags(p *profile, tr *tracking, listens bool) string {
	letters := enabled([]option{
		{"O", s.monitors.Load()},
		{"P", listens},
		{"x", s.queued.Load() > 0},
		{"b", s.waits.Load()},
		{"t", tr != nil},
		{"R", tr != nil && tr.broken.Load()},
		{"B", tr != nil && tr.broadcast},
		{"U", isUnix(s.local)},
		{"r", p.readOnly},
		{"e", p.noEvict},
		{"T", s.NoTouch()},
	})
	return cmp.Or(strings.Join(letters, ""), "N")
}

func (s *Session) clientKill(args [][]byte) {
	if len(args) == 3 { // the old form, by address; it may hit the caller
		if byAddr, _ := s.srv.parseFilter("ADDR", args[2]); s.kill(s.srv.clients(byAddr)) == 0 {
			s.w.Error("ERR No such client")
		} else {
			s.w.Simple("OK")
		}
		return
	}
	if len(args)%2 != 0 {
		s.w.Error(errSyntax)
		return
	}
	skipMe := true
	filters := map[string]filter{"SKIPME": func(c *Session) bool { return c != s || !skipMe }}
	for pair := range slices.Chunk(args[2:], 2) {
		name, value := strings.ToUpper(string(pair[0])), pair[1]
		if name == "SKIPME" && (isWord(value, "YES") || isWord(value, "NO")) {
			skipMe = isWord(value, "YES")
			continue
		}
		f, fault := s.srv.parseFilter(name, value)
		if fault != "" {
			s.w.Error(fault)
			return
		}
		if name == "TYPE" { // all types must match; of any other option the last one counts
			name += strings.ToUpper(string(value))
		}
		filters[name] = f
	}
	s.put(s.kill(s.srv.clients(slices.Collect(maps.Values(filters))...)))
}

// kill ends sessions and counts them. The caller's own ends after its reply.
func (s *Session) kill(sessions []*Session) int {
	for _, c := range sessions {
		if c == s {
			s.closing = true
		} else {
			c.Close()
		}
	}
	return len(sessions)
}

var clientHelp = []string{
	"CACHING (YES|NO)",
	"    Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.",
	"GETREDIR",
	"    Return the client ID we are redirecting to when tracking is enabled.",
	"GETNAME",
	"    Return the name of the current connection.",
	"ID",
	"    Return the ID of the current connection.",
	"INFO",
	"    Return information about the current client connection.",
	"KILL <ip:port>",
	"    Kill connection made from <ip:port>.",
	"KILL <option> <value> [<option> <value> [...]]",
	"    Kill connections. Options are:",
	"    * ADDR (<ip:port>|<unixsocket>:0)",
	"      Kill connections made from the specified address",
	"    * LADDR (<ip:port>|<unixsocket>:0)",
	"      Kill connections made to specified local address",
	"    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)",
	"      Kill connections by type.",
	"    * USER <username>",
	"      Kill connections authenticated by <username>.",
	"    * SKIPME (YES|NO)",
	"      Skip killing current connection (default: yes).",
	"    * MAXAGE <seconds>",
	"      Kill connections that are at least this old.",
	"LIST [options ...]",
	"    Return information about client connections. Options:",
	"    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)",
	"      Return clients of specified type.",
	"    * ID <id> [<id> ...]",
	"      Return clients of these IDs.",
	"UNPAUSE",
	"    Stop the current client pause, resuming traffic.",
	"PAUSE <timeout> [WRITE|ALL]",
	"    Suspend all, or just write, clients for <timeout> milliseconds.",
	"REPLY (ON|OFF|SKIP)",
	"    Control the replies sent to the current connection.",
	"SETINFO <option> <value>",
	"    Set client meta attr. Options are:",
	"    * LIB-NAME: the client lib name.",
	"    * LIB-VER: the client lib version.",
	"SETNAME <name>",
	"    Assign the name <name> to the current connection.",
	"UNBLOCK <clientid> [TIMEOUT|ERROR]",
	"    Unblock the specified blocked client.",
	"TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]",
	"         [OPTIN] [OPTOUT] [NOLOOP]",
	"    Control server assisted client side caching.",
	"TRACKINGINFO",
	"    Report tracking status for the current connection.",
	"NO-EVICT (ON|OFF)",
	"    Protect current client connection from eviction.",
	"NO-TOUCH (ON|OFF)",
	"    Will not touch LRU/LFU stats when this mode is on.",
}

// shownName keeps a user's name from steering the terminal on which CLIENT LIST is read.
func shownName(name string) string {
	if utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return name
	}
	return event.Printable(name)
}

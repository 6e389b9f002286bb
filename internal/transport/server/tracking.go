package server

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// maxPrefixes and maxPrefixBytes bound what one session broadcasts by.
	maxPrefixes    = 4096
	maxPrefixBytes = 256 << 10
)

const (
	errNotTracking = "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
	errNotOptIn    = "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
	errNotOptOut   = "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
	errOneRedirect = "ERR A client can only redirect to a single other client"
	errNoRedirect  = "ERR The client ID you want redirect to does not exist"
	errNeedsBcast  = "ERR PREFIX option requires BCAST mode to be enabled"
	errBcastSwitch = "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	errBcastOpt    = "ERR OPTIN and OPTOUT are not compatible with BCAST"
	errBothOpt     = "ERR You can't specify both OPTIN mode and OPTOUT mode"
	errOptSwitch   = "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	errPrefixes    = replycode.TooLarge + " a connection tracks at most 4096 prefixes with 262144 bytes; use fewer or shorter ones"
)

// invalidateChannel is where clients of RESP2 that others redirect to get their
// messages.
const invalidateChannel = "__redis__:invalidate"

// tracking is what CLIENT TRACKING asked for. It is replaced, never changed, but
// for broken and lease.
type tracking struct {
	broadcast, optIn, optOut, noLoop bool
	redirectID                       int64
	redirect                         *Session // of that ID; nil: the session itself
	prefixes                         []string // sorted

	broken atomic.Bool // redirect has ended, which a message found out
	lease  atomic.Pointer[lease]
}

// redirection is the ID that messages go to: 0 for the session itself, -1 without
// tracking.
func (t *tracking) redirection() int64 {
	if t == nil {
		return -1
	}
	return t.redirectID
}

// Tracks reports whether the keys that the current command reads are to be
// remembered for the session.
func (s *Session) Tracks() bool {
	t := s.tracks.Load()
	if t == nil {
		return false
	}
	t.lease.Load().reads()
	return !t.broadcast && (!t.optIn || s.caching) && (!t.optOut || !s.caching)
}

// Plain reports that neither CLIENT TRACKING nor CLIENT NO-TOUCH is on.
func (s *Session) Plain() bool { return s.tracks.Load() == nil && !s.NoTouch() }

// endTracking is CLIENT TRACKING OFF. The session may have ended.
func (s *Session) endTracking() {
	if s.tracks.Swap(nil) != nil {
		s.srv.o.Handler.Untrack(s)
	}
	s.caching = false
}

// keepsCaching reports whether CLIENT CACHING is for the command after cmd.
func keepsCaching(cmd *command.Command) bool {
	return cmd != nil && (cmd.ID == command.Asking || cmd.Parent != nil && cmd.Parent.ID == command.Client)
}

// clientTracking is CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix ...]
// [BCAST] [OPTIN] [OPTOUT] [NOLOOP].
func (s *Session) clientTracking(args [][]byte) {
	if fault := s.SetTracking(args); fault != "" {
		s.w.Error(fault)
		return
	}
	s.w.Simple("OK")
}

// SkipsOwnChanges reports whether the session tracks with NOLOOP.
func (s *Session) SkipsOwnChanges() bool {
	t := s.tracks.Load()
	return t != nil && t.noLoop
}

// SetTracking executes CLIENT TRACKING without a reply, and returns its error or "".
func (s *Session) SetTracking(args [][]byte) (fault string) {
	t, fault := s.parseTracking(args[3:])
	switch {
	case fault != "":
	case isWord(args[2], "OFF"):
		s.endTracking()
	case !isWord(args[2], "ON"):
		fault = errSyntax
	default:
		fault = s.startTracking(t)
	}
	return fault
}

func (s *Session) parseTracking(opts [][]byte) (t *tracking, fault string) {
	t = &tracking{}
	for i := 0; i < len(opts); i++ {
		more := i+1 < len(opts)
		switch opt := opts[i]; {
		case isWord(opt, "REDIRECT") && more:
			if t.redirectID != 0 {
				return nil, errOneRedirect
			}
			i++
			id, ok := resp.ParseInt(opts[i])
			if !ok {
				return nil, errNotInteger
			}
			t.redirect = s.srv.client(id)
			if t.redirect == nil {
				return nil, errNoRedirect
			}
			t.redirectID = id
		case isWord(opt, "PREFIX") && more:
			i++
			t.prefixes = append(t.prefixes, string(opts[i]))
		case isWord(opt, "BCAST"):
			t.broadcast = true
		case isWord(opt, "OPTIN"):
			t.optIn = true
		case isWord(opt, "OPTOUT"):
			t.optOut = true
		case isWord(opt, "NOLOOP"):
			t.noLoop = true
		default:
			return nil, errSyntax
		}
	}
	return t, ""
}

// startTracking checks what was asked for against what is, in Redis's order, and
// begins it.
func (s *Session) startTracking(t *tracking) (fault string) {
	was := s.tracks.Load()
	switch {
	case !t.broadcast && len(t.prefixes) > 0:
		return errNeedsBcast
	case was != nil && was.broadcast != t.broadcast:
		return errBcastSwitch
	case t.broadcast && (t.optIn || t.optOut):
		return errBcastOpt
	case t.optIn && t.optOut:
		return errBothOpt
	case was != nil && (t.optIn && was.optOut || t.optOut && was.optIn):
		return errOptSwitch
	}
	if t.broadcast {
		if fault := t.addPrefixes(was); fault != "" {
			return fault
		}
	}
	s.tracks.Store(t)
	s.srv.o.Handler.Track(s, t.prefixes)
	return ""
}

// addPrefixes puts the prefixes asked for beside those of before.
func (t *tracking) addPrefixes(was *tracking) (fault string) {
	var old []string
	if was != nil {
		old = was.prefixes
	}
	if len(old)+len(t.prefixes) > maxPrefixes {
		return errPrefixes
	}
	const must = "'. Prefixes for a single client must not overlap."
	for i, p := range t.prefixes {
		if with, ok := overlap(old, p); ok {
			return "ERR Prefix '" + p + "' overlaps with an existing prefix '" + with + must
		}
		if with, ok := overlap(t.prefixes[i+1:], p); ok {
			return "ERR Prefix '" + p + "' overlaps with another provided prefix '" + with + must
		}
	}
	if len(t.prefixes) == 0 {
		t.prefixes = []string{""}
	}
	size := 0
	all := append(slices.Clone(old), t.prefixes...)
	slices.Sort(all)
	t.prefixes = slices.Compact(all)
	for _, p := range all {
		size += len(p)
	}
	if size > maxPrefixBytes {
		return errPrefixes
	}
	return ""
}

// overlap finds a prefix in list of which p is the beginning or the other way
// round.
func overlap(list []string, p string) (with string, ok bool) {
	for _, x := range list {
		if strings.HasPrefix(x, p) || strings.HasPrefix(p, x) {
			return x, true
		}
	}
	return "", false
}

// clientCaching is CLIENT CACHING YES|NO.
func (s *Session) clientCaching(arg []byte) {
	t := s.tracks.Load()
	yes := isWord(arg, "YES")
	switch {
	case t == nil:
		s.w.Error(errNotTracking)
	case !yes && !isWord(arg, "NO"):
		s.w.Error(errSyntax)
	case yes && !t.optIn:
		s.w.Error(errNotOptIn)
	case !yes && !t.optOut:
		s.w.Error(errNotOptOut)
	default:
		s.caching = true
		s.w.Simple("OK")
	}
}

// trackingInfo is CLIENT TRACKINGINFO.
func (s *Session) trackingInfo() {
	t := s.tracks.Load()
	flags, prefixes := stringSet{"off"}, []string{}
	if t != nil {
		prefixes = t.prefixes
		flags = enabled([]option{
			{"on", true}, {"bcast", t.broadcast},
			{"optin", t.optIn}, {"caching-yes", t.optIn && s.caching},
			{"optout", t.optOut}, {"caching-no", t.optOut && s.caching},
			{"noloop", t.noLoop}, {"broken_redirect", t.broken.Load()},
		})
	}
	s.put(fields{"flags", flags, "redirect", t.redirection(), "prefixes", prefixes})
}

// client returns the session of a client by its ID; nil if there is none.
func (s *Server) client(id int64) *Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.sessions[uint64(id)]; id > 0 && c != nil && !c.isPeer.Load() && !c.retired.Load() {
		return c
	}
	return nil
}

// InvalidateKeys tells a tracking client that keys have changed; own says that it changed them
// itself. It never blocks, and any goroutine may call it, even under a lock.
func (s *Session) InvalidateKeys(keys []string, own bool) {
	t := s.tracks.Load()
	if t == nil || own && t.noLoop || t.lease.Load().covers(s) {
		return
	}
	room := s.srv.outboxes.get(outboxRoom(256)) // an array would escape to the heap
	defer s.srv.outboxes.put(room)
	w := resp.Writer{Proto: 3, Buf: room}
	if to := s.invalidating(t, &w); to != nil {
		w.Array(len(keys))
		for _, key := range keys {
			w.BulkString(key)
		}
		to.Push(w.Buf)
	}
}

// InvalidateAll is InvalidateKeys for all keys.
func (s *Session) InvalidateAll() {
	t := s.tracks.Load()
	if t == nil {
		return
	}
	var room [64]byte
	w := resp.Writer{Proto: 3, Buf: room[:0]}
	if to := s.invalidating(t, &w); to != nil {
		w.Proto = to.Proto()
		w.Null()
		to.Push(w.Buf)
	}
}

// invalidating begins a message with everything before the keys, and returns the
// session that gets it; nil: none does.
func (s *Session) invalidating(t *tracking, w *resp.Writer) *Session {
	to := s
	if t.redirect != nil {
		to = t.redirect
		if to.gone() {
			t.broken.Store(true)
			if s.Proto() == 3 {
				w.Push(2)
				w.BulkString("tracking-redir-broken")
				w.Int(t.redirectID)
				s.Push(w.Buf)
			}
			return nil
		}
	}
	switch {
	case to.Proto() == 3:
		w.Push(2)
		w.BulkString("invalidate")
	case to != s && to.subscribes():
		w.Push(3)
		w.BulkString("message")
		w.BulkString(invalidateChannel)
	default:
		return nil // RESP2 has no messages beside replies
	}
	return to
}

// gone reports whether the session has ended or is about to. Any goroutine may
// call it.
func (s *Session) gone() bool {
	if s.stop.Load() == stopCut || s.retired.Load() {
		return true
	}
	o := s.outbox.Load()
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.closed
}

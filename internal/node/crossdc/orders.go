package crossdc

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	maxLinks    = 7
	maxName     = 64
	maxAddrs    = 64
	maxPrefixes = 32
	maxWord     = 260 // bytes of an address or a prefix
)

// ErrUnsharded refuses a link at either end. Twins tell each other of changes by slots, which they would not agree on.
var ErrUnsharded = errors.New("a cluster with placement unsharded cannot be linked to another; use two sharded clusters")

var errUsage = errors.New("syntax error: LINK ADD name prefixes|none host:port... | STATUS [name] | PAUSE name | RESUME name | REMOVE name")

func (s *Service) order(user, verb string, args []string) (any, error) {
	code, changes := map[string]event.Code{"PAUSE": event.LinkPaused, "RESUME": event.LinkResumed, "REMOVE": event.LinkRemoved}[verb]
	switch {
	case verb == "ADD" && s.eng.Sharding == ring.Unsharded:
		return nil, ErrUnsharded
	case verb == "ADD" && len(args) >= 3:
		return nil, s.add(user, args[0], args[1], args[2:])
	case verb == "STATUS" && len(args) == 0:
		return s.status(s.all()), nil
	case len(args) != 1 || verb != "STATUS" && !changes:
		return nil, errUsage
	}
	l := s.find(args[0])
	if l == nil {
		return nil, fmt.Errorf("there is no link %.64q; the status lists those that exist", args[0])
	}
	if !changes {
		return s.status([]*clusterLink{l}), nil
	}
	r := *l.record.Load()
	r.Paused = verb == "PAUSE"
	if verb == "REMOVE" {
		r = record{Name: r.Name, Removed: true}
	}
	s.publish(r)
	if r.Removed { // the twin learns it with its next question, and must not remind this cluster of the link
		await.Sleep(s.ctx, min(2*(l.roundTrip()+pace), time.Second))
	}
	s.announce(user, code, r.Name)
	return nil, nil
}

// publish returns when the members that answer follow a new record.
func (s *Service) publish(r record) {
	s.write(r)
	s.adopt()
	s.records.Sync()
}

// add makes a link, or gives one new addresses and prefixes.
func (s *Service) add(user, name, skip string, addrs []string) error {
	r := record{Name: name, ID: rand.Uint64(), Addrs: addrs}
	if !strings.EqualFold(skip, "none") {
		for prefix := range strings.SplitSeq(skip, ",") {
			r.Skip = append(r.Skip, strings.TrimSpace(prefix))
		}
	}
	if err := r.validate(); err != nil {
		return err
	}
	if l := s.find(name); l != nil {
		r.ID, r.Paused = l.record.Load().ID, l.record.Load().Paused
	} else if len(s.all()) >= maxLinks {
		return fmt.Errorf("a cluster can have %d links; remove one first", maxLinks)
	}
	if err := s.try(&r); err != nil {
		return err
	}
	s.publish(r)
	s.announce(user, event.LinkAdded, name, strings.Join(addrs, " "))
	return nil
}

// try finds what would keep a link from ever working. A twin that cannot be reached may come later.
func (s *Service) try(r *record) error {
	parts, silent := partTopic.Gather(s.o.Members, peer.None{})
	if len(silent) > 0 {
		return fmt.Errorf("member %s did not answer, or its release has no cluster links", silent[0])
	}
	for _, p := range parts {
		if !p.HasSecret {
			return fmt.Errorf("member %s: %w", p.Addr, errNoSecret)
		}
	}
	for _, g := range s.greet(s.ctx, r.Addrs) {
		for _, lasting := range []error{errOwn, errNoTLS, errs.ErrAuth, errs.ErrMismatch} {
			if errors.Is(g.err, lasting) {
				return g.err
			}
		}
		if l := s.linkWith(func(n *twinNode) bool { return n.id == g.id }); l != nil && l.name() != r.Name {
			return fmt.Errorf("%s belongs to the cluster of link %s; one link to it is enough", g.addr, l.name())
		}
	}
	return nil
}

func (r *record) validate() error {
	odd := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("-_.", c)
	}
	switch {
	case r.Name == "" || len(r.Name) > maxName || strings.ContainsFunc(r.Name, odd):
		return fmt.Errorf("%.80q cannot name a link; use up to %d bytes of letters, digits, '-', '_' and '.'", r.Name, maxName)
	case len(r.Addrs) == 0 || len(r.Addrs) > maxAddrs:
		return fmt.Errorf("%d addresses; give 1 to %d, and the other nodes are found through them", len(r.Addrs), maxAddrs)
	case len(r.Skip) > maxPrefixes:
		return fmt.Errorf("%d prefixes to skip, limit %d; use shorter ones that cover several", len(r.Skip), maxPrefixes)
	case slices.Contains(r.Skip, ""):
		return errors.New("an empty prefix would skip every key; give prefixes such as lock:,limit: or the word none")
	}
	for _, prefix := range r.Skip {
		if len(prefix) > maxWord || !utf8.ValidString(prefix) || strings.Contains(prefix, "*") {
			return fmt.Errorf("cannot skip %.80q; give how the keys begin, without '*', in up to %d bytes of UTF-8", prefix, maxWord)
		}
	}
	for _, addr := range r.Addrs {
		host, port, _ := net.SplitHostPort(addr)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" || len(addr) > maxWord ||
			strings.ContainsFunc(host, func(c rune) bool { return odd(c) && c != ':' && c != '%' }) {
			return fmt.Errorf("%.80q is not host:port; give the data address of a node of the other cluster", addr)
		}
	}
	return nil
}

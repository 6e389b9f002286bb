package membership

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// maxExtraSeeds bounds the addresses learnt by CLUSTER MEET and from peers.
const maxExtraSeeds = 64

// SeedList is a Discovery that adds addresses learnt at run time to another.
type SeedList struct {
	Base Discovery // may be nil

	mu    sync.Mutex
	extra []string // newest last, at most maxExtraSeeds; the oldest gives way

	override atomic.Pointer[[]string]
}

// Override makes addrs the only seeds, until it is called with none.
func (s *SeedList) Override(addrs []string) {
	if len(addrs) == 0 {
		s.override.Store(nil)
		return
	}
	s.override.Store(&addrs)
}

// Seeds implements Discovery.
func (s *SeedList) Seeds(ctx context.Context) (out []string, err error) {
	if only := s.override.Load(); only != nil {
		return slices.Clone(*only), nil
	}
	if s.Base != nil {
		out, err = s.Base.Seeds(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.extra) > 0 {
		err = nil
	}
	return slices.Concat(out, s.extra), err
}

// knownEmpty reports whether d is sure to name no seed now.
func knownEmpty(d Discovery) bool {
	s, ok := d.(*SeedList)
	if !ok || s.Base != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.extra) == 0
}

// Add makes addr a seed.
func (s *SeedList) Add(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.extra, addr) {
		return
	}
	if len(s.extra) == maxExtraSeeds {
		s.extra = slices.Delete(s.extra, 0, 1)
	}
	s.extra = append(s.extra, addr)
}

// names reports whether a seed is the advertised address of self.
func names(seed string, self *topology.Member) bool {
	host, port, err := net.SplitHostPort(seed)
	if err != nil || port != strconv.Itoa(int(self.Port)) {
		return false
	}
	if strings.EqualFold(host, self.Host) {
		return true
	}
	ip := net.ParseIP(host)
	if host == "localhost" {
		ip = net.IPv4(127, 0, 0, 1)
	}
	return ip != nil && ip.Equal(net.ParseIP(self.Host)) || strings.EqualFold(self.Host, "localhost") && ip.IsLoopback()
}

// outcome is a set of the ways in which seeds were not joined.
type outcome uint8

const (
	seedAbsent  outcome = 1 << iota // nothing runs there: the port is closed, or the name unknown
	seedSilent                      // no answer: a node may run there or not
	seedNoRoute                     // this machine has no network that leads there
	seedFailed                      // it answered with an error, of TLS for instance
	seedRefused                     // it has another secret, cluster name or ring
)

// diagnose says what the error of a contact proves, and puts it in words. An error
// that is not known to be silence counts as an answer.
func diagnose(seed string, err error) (outcome, string) {
	text := strings.TrimPrefix(strings.TrimPrefix(err.Error(), seed+": "), "no connection: ")
	var dns *net.DNSError
	var op *net.OpError
	switch {
	case errors.Is(err, errs.ErrMismatch), errors.Is(err, errs.ErrAuth):
		// What the other side answered calls that side "this node".
		return seedRefused, strings.NewReplacer(replycode.Mismatch+" "+errs.ErrMismatch.Error(), "it answers", replycode.Auth+" "+errs.ErrAuth.Error(), "it answers").Replace(text)
	case errors.As(err, &dns) && dns.IsNotFound:
		return seedAbsent, "the name is not in DNS"
	case dns != nil:
		return seedSilent, "DNS does not answer"
	case errors.Is(err, syscall.ECONNREFUSED):
		return seedAbsent, "connection refused"
	case errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.ENETDOWN):
		return seedNoRoute, "network is unreachable"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, errs.ErrTimeout):
		return seedSilent, "no answer"
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		// A proxy in front of a node that has not started does this too.
		return seedSilent, "it closes the connection without an answer (is it the data port, and do both sides use TLS or neither?)"
	case errors.As(err, &op) && op.Op == "dial":
		return seedSilent, op.Err.Error()
	case op != nil && op.Op == "remote error":
		return seedFailed, "TLS: it rejects this node's certificate: " + op.Err.Error()
	}
	return seedFailed, text
}

// seedsError says why no seed was reached. It wraps the refusals if there are
// any, and errs.ErrNoSeed otherwise.
type seedsError struct {
	own      bool     // this node is one of the seeds, under whatever name
	outcomes outcome  // of the others
	reasons  []string // one for each of them
	refusals []error
}

func (e *seedsError) Error() string {
	if len(e.refusals) > 0 {
		return "refused by " + strings.Join(e.reasons, "; ")
	}
	return errs.ErrNoSeed.Error() + ": " + strings.Join(e.reasons, "; ")
}

func (e *seedsError) Unwrap() []error {
	if len(e.refusals) > 0 {
		return e.refusals
	}
	return []error{errs.ErrNoSeed}
}

// answered reports whether a seed answered with an error: something runs there.
func (e *seedsError) answered() bool { return e.outcomes&(seedFailed|seedRefused) != 0 }

// Rejected reports whether an error of Join says that a seed has answered with an error.
func Rejected(err error) bool {
	failed, ok := errors.AsType[*seedsError](err)

	return ok && failed.answered()
}

// add notes a seed that was not joined; refusals come first.
func (e *seedsError) add(seed string, err error) {
	kind, why := diagnose(seed, err)
	at := len(e.reasons)
	if kind == seedRefused {
		at = len(e.refusals)
		e.refusals = append(e.refusals, err)
	}
	e.outcomes |= kind
	e.reasons = slices.Insert(e.reasons, at, fmt.Sprintf("%s: %s", seed, why))
}

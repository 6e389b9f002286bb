package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// maxCLIRedirects ends a command that nodes keep sending to each other.
const maxCLIRedirects = 16

// askOwner is ask for a user's command. With -c it follows redirects, and stays at the node that has answered.
func (s *cliSession) askOwner(ctx context.Context, args []string) (resp.Value, error) {
	for range maxCLIRedirects {
		reply, err := s.ask(ctx, args, s.wait)

		// At another node, a command of a transaction would run by itself.
		if (err != nil) || !s.follows || s.inTransaction {
			return reply, err
		}

		code, addr := redirectOf(reply, s.addr)
		if addr == "" {
			return reply, nil
		}

		s.close()
		s.addr = addr
		s.name = addr

		refusal, err := s.prepare(ctx, "")
		if (err == nil) && (refusal.Kind != resp.Error) && (code == "ASK") {
			refusal, err = s.ask(ctx, []string{"ASKING"}, s.wait)
		}
		if (err != nil) || (refusal.Kind == resp.Error) {
			return refusal, err
		}
	}

	return resp.Value{}, fmt.Errorf("%s: no answer after %d redirects; the nodes disagree, so try again in a moment", s.name, maxCLIRedirects)
}

// redirectOf returns the code and the target of a reply that is MOVED or ASK. A target without a host has that of from.
func redirectOf(reply resp.Value, from string) (code, addr string) {
	if reply.Kind != resp.Error {
		return "", ""
	}

	words := strings.Fields(reply.Text())
	if (len(words) != 3) || ((words[0] != "MOVED") && (words[0] != "ASK")) {
		return "", ""
	}

	// Redis writes an IPv6 address without brackets.
	host, port, found := strings.CutLast(words[2], ":")
	if !found {
		return "", ""
	}

	sameHost, _, _ := net.SplitHostPort(from)
	host = cmp.Or(strings.Trim(host, "[]"), sameHost)

	return words[0], net.JoinHostPort(host, port)
}

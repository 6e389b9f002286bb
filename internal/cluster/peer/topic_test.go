package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

type order struct {
	By   Author
	Job  int64
	DB   uint16
	Text string
	Dry  bool
	Rest []string
}

var echoTopic = Topic[order, string]{Name: "ECHO"}

// pair is a node that asks, and one that answers ECHO with what it has understood.
type pair struct {
	asker, answerer *Members
	to              topology.Member
	sent            []string
	fault           error // of the connection
}

func newPair(ctx context.Context) *pair {
	p := &pair{to: topology.Member{ID: topology.NodeID{1}}}
	p.asker = NewMembers(ctx, MemberOptions{Send: p.send})
	p.answerer = NewMembers(ctx, MemberOptions{Self: p.to.ID})
	echoTopic.Handle(p.answerer, func(o order) (string, error) { return fmt.Sprint(o), nil })

	return p
}

func (p *pair) send(_ context.Context, _ Route, _ *topology.Member, command []byte) (resp.Value, error) {
	request, _, _ := new(resp.ReplyParser).Next(command, nil)
	var args [][]byte
	var words []string
	for _, e := range request.Elems {
		args = append(args, e.Str)
		words = append(words, e.Text())
	}
	p.sent = append(p.sent, strings.Join(words, " "))

	var w resp.Writer
	p.answerer.Serve(args, &w, true)
	reply, _, _ := new(resp.ReplyParser).Next(w.Buf, nil)

	return reply, p.fault
}

func TestQuestionsArriveAsTheyWereAsked(t *testing.T) {
	p := newPair(t.Context())
	random := rand.New(rand.NewPCG(1, 2))
	texts := []string{"", "AS", "a b", "\xff\x00\r\n", "true"}
	text := func() string { return texts[random.IntN(len(texts))] }

	for range 300 {
		o := order{Author(text()), int64(random.Uint64()), uint16(random.Uint32()), text(), random.IntN(2) == 0, texts[:random.IntN(4)]}
		for _, from := range []*Members{p.asker, p.answerer} {
			if got, err := echoTopic.Ask(from, &p.to, o); err != nil || got != fmt.Sprint(o) {
				t.Fatalf("%v arrives as %q, %v", o, got, err)
			}
		}
	}
}

func TestRefusalsDifferFromSilence(t *testing.T) {
	p := newPair(t.Context())
	for line, want := range map[string]resp.ReplyError{
		"OTHER":               "ERR this node does not know RC.RING OTHER",
		"ECHO 1 2 a":          "ERR syntax error",
		"ECHO x 2 a true":     "ERR syntax error",
		"ECHO 1 65536 a true": "ERR syntax error",
		"ECHO 1 2 a perhaps":  "ERR syntax error",
	} {
		words := strings.Fields(line)
		topic := Topic[[]string, None]{Name: words[0]}
		if _, err := topic.Ask(p.asker, &p.to, words[1:]); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", line, err, want)
		}
	}

	p.fault = fmt.Errorf("handshake: %w", resp.ReplyError("ERR max number of clients reached"))
	if _, err := echoTopic.Ask(p.asker, &p.to, order{}); err == nil || errors.As(err, new(resp.ReplyError)) {
		t.Errorf("a refused connection gives %#v", err)
	}
}

func FuzzServe(f *testing.F) {
	for _, seed := range []string{"AS", "AS ann", "AS ann ECHO", "AS ann ECHO 1 2 a true x", "ECHO -1 -1 a 0"} {
		f.Add(seed)
	}
	p := newPair(f.Context())

	f.Fuzz(func(t *testing.T, line string) {
		var args [][]byte
		for word := range strings.SplitSeq("RC.RING "+line, " ") {
			args = append(args, []byte(word))
		}

		var w resp.Writer
		p.answerer.Serve(args, &w, true)
		if _, size, err := new(resp.ReplyParser).Next(w.Buf, nil); err != nil || size == 0 || size != len(w.Buf) {
			t.Errorf("%q is no single reply: %v", w.Buf, err)
		}
	})
}

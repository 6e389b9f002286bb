package peer

import (
	"cmp"
	"errors"
	"reflect"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	// AskWait is how long a member may take to answer, unless the topic says otherwise.
	AskWait = 800 * time.Millisecond
	// AskParallel is how many members are asked at a time.
	AskParallel = 32
)

// Topic is one kind of question between members: RC.RING <Name> [<word> ...].
//
// The question Q is a string, an integer, a bool, a []string, or a struct of such exported fields,
// which are sent in their order; a []string must come last. The answer A is what controlapi.Write
// takes. Neighbouring releases ask each other, so a released topic keeps its name and its words.
type Topic[Q, A any] struct {
	Name  string
	Wait  time.Duration // 0 is AskWait
	Route Route
}

// None is a question without words, or the answer OK.
type None struct{}

// Result is what one member has said. Err is a resp.ReplyError only if the member has refused.
type Result[A any] struct {
	Member *topology.Member
	Answer A
	Err    error
}

// Handle has this node answer the topic. It must be called before the node executes commands.
func (t Topic[Q, A]) Handle(ms *Members, answer func(Q) (A, error)) {
	ms.claim(t.Name)

	ms.topics[t.Name] = func(m message) (any, error) {
		var question Q
		if !m.read(reflect.ValueOf(&question).Elem()) {
			return nil, errors.New("syntax error")
		}

		a, err := answer(question)
		if _, none := any(a).(None); none {
			return nil, err
		}
		return a, err
	}
}

// Report is Handle for an answer that does not depend on the question and cannot fail.
func (t Topic[Q, A]) Report(ms *Members, answer func() A) {
	t.Handle(ms, func(Q) (A, error) { return answer(), nil })
}

// Ask asks one member, which may be this node. The error is as in a Result.
func (t Topic[Q, A]) Ask(ms *Members, to *topology.Member, question Q) (answer A, err error) {
	m := message{topic: t.Name}
	m.write(reflect.ValueOf(question))

	reply, err := ms.ask(to, t.Route, cmp.Or(t.Wait, AskWait), m)
	if err != nil {
		// The error is not wrapped, because a refused handshake would pass for a refused question.
		return answer, errors.New(err.Error())
	}

	if _, none := any(answer).(None); none {
		return answer, reply.Err()
	}
	err = controlapi.Read(reply, &answer)
	return answer, err
}

// AskAll asks the members of a View, and returns their results in its order.
func (t Topic[Q, A]) AskAll(ms *Members, v *topology.View, question Q) []Result[A] {
	results := make([]Result[A], v.Len())

	ForEach(v.Members(), AskParallel, func(i int, m *topology.Member) {
		answer, err := t.Ask(ms, m, question)
		if err != nil {
			ms.o.Logger.Debug("a member does not answer", "peer", m.Addr(), "what", t.Name, "error", err)
		}
		results[i] = Result[A]{m, answer, err}
	})

	return results
}

// Gather asks all current members. It returns their answers, and the addresses of those that gave none.
func (t Topic[Q, A]) Gather(ms *Members, question Q) (answers []A, silent []string) {
	for _, r := range t.AskAll(ms, ms.o.View(), question) {
		if r.Err != nil {
			silent = append(silent, r.Member.Addr())
			continue
		}
		answers = append(answers, r.Answer)
	}

	return answers, silent
}

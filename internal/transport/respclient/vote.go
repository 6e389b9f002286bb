package respclient

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// In a partition both sides serve all slots, and a client may reach both. If it believed whichever node it happened to ask,
// it would write on one side and read on the other. The sign of that is a table which drops a node that still answers. The
// router then asks the members, and follows the side on which more of them answer. What a table lists does not count, since
// the client may not reach those nodes.

// secondChance is how long a vote waits for a node that has stopped answering. It may have come back unnoticed, but
// more often it is the one that a failover has replaced.
const secondChance = 50 * time.Millisecond

// vote collects the tables of some members.
type vote struct {
	present *Table
	told    *Table // the one that is put to the vote

	voters  int
	awaited map[*endpoint]bool
	failed  []*endpoint
	sides   map[string]*side // by sideOf

	contested bool // a node that told drops has answered
}

// side is the members whose tables have the same owners. They may differ in slots that are moving.
type side struct {
	table   *Table
	members int
}

func sideOf(t *Table) string { return strings.Join(t.Nodes(), " ") }

// newVote returns nil if a table drops no owner.
func newVote(present, told *Table) *vote {
	v := &vote{present: present, told: told, awaited: map[*endpoint]bool{}, sides: map[string]*side{}}

	members := slices.Concat(present.nodes, present.holders, told.nodes)
	rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })

	dropped := slices.IndexFunc(members, v.isDropped)
	if dropped < 0 {
		return nil
	}

	// A large cluster is sampled. Seeds do not vote, since they may be further names of members.
	v.awaited[members[dropped]] = true
	for _, e := range members {
		if len(v.awaited) < maxRefreshAsk {
			v.awaited[e] = true
		}
	}
	v.voters = len(v.awaited)

	return v
}

func (v *vote) isDropped(e *endpoint) bool { return v.present.names(e.addr) && !v.told.names(e.addr) }

// count takes what a node has said, or that it has not answered.
func (v *vote) count(a answer) {
	if !v.awaited[a.from] {
		return
	}
	delete(v.awaited, a.from)

	if a.err != nil {
		v.failed = append(v.failed, a.from)
		return
	}
	v.contested = v.contested || v.isDropped(a.from)

	name := sideOf(a.table)
	if v.sides[name] == nil {
		v.sides[name] = &side{table: a.table}
	}
	v.sides[name].members++
}

// result returns the table to follow, or nil while further answers may change that.
func (v *vote) result() *Table {
	if own := v.sides[sideOf(v.told)]; own != nil && 2*own.members > v.voters {
		return v.told
	}

	if !v.contested {
		if slices.ContainsFunc(slices.Collect(maps.Keys(v.awaited)), v.isDropped) {
			return nil
		}
		return v.told
	}

	leading := v.leading()
	if 2*leading[0].members > v.voters || (len(v.awaited) == 0 && len(leading) == 1) {
		return leading[0].table
	}
	if len(v.awaited) > 0 {
		return nil
	}

	return v.afterTie(leading)
}

// leading returns the sides with the most members, in an order that is the same for all clients.
func (v *vote) leading() (leading []*side) {
	for _, name := range slices.Sorted(maps.Keys(v.sides)) {
		switch s := v.sides[name]; {
		case len(leading) == 0 || s.members > leading[0].members:
			leading = []*side{s}
		case s.members == leading[0].members:
			leading = append(leading, s)
		}
	}

	return leading
}

// afterTie stays with the present owners. Only if one of those is gone, and all sides have replaced it, does a side
// have to be chosen: otherwise its slots would have no server until the partition ends.
func (v *vote) afterTie(leading []*side) *Table {
	for _, s := range leading {
		if sideOf(s.table) == sideOf(v.present) {
			return s.table
		}
	}

	for _, e := range v.failed {
		keeps := func(s *side) bool { return s.table.names(e.addr) }
		if v.present.names(e.addr) && !slices.ContainsFunc(leading, keeps) {
			return leading[0].table
		}
	}

	return v.present
}

// giveUpOn counts the awaited nodes of a kind as silent.
func (v *vote) giveUpOn(isOfKind func(*endpoint) bool) {
	for e := range v.awaited {
		if isOfKind(e) {
			v.count(answer{from: e, err: errDeadline})
		}
	}
}

// chooseSide returns the table to follow in the place of one that a node has told. It waits so long for further answers.
func chooseSide(q *inquiry, present, told *Table, wait time.Duration) *Table {
	v := newVote(present, told)
	if v == nil {
		return told
	}

	for _, a := range q.heard {
		v.count(a)
	}

	stopped := map[*endpoint]bool{}
	for e := range v.awaited {
		stopped[e] = e.hasStoppedAnswering(time.Now())
		q.ask(e)
	}

	soon := time.After(secondChance)
	overdue := time.After(max(wait, secondChance))

	for v.result() == nil {
		select {
		case a := <-q.answers:
			v.count(a)
		case <-soon:
			v.giveUpOn(func(e *endpoint) bool { return stopped[e] })
		case <-overdue:
			v.giveUpOn(func(*endpoint) bool { return true })
		}
	}

	return v.result()
}

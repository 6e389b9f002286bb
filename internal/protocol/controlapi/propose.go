package controlapi

import (
	"cmp"
	"crypto/sha1"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// maxPlanned bounds the nodes that one plan adds.
const maxPlanned = 100

// Planner is what a plan needs to know of a cluster.
type Planner struct {
	Cluster string
	View    *topology.View
	// Place makes the View that these members would have.
	Place func([]topology.Member) (*topology.View, error)
}

// Proposal is a View as it would be after a change.
type Proposal struct {
	change     string
	exact      bool
	from, view *topology.View
	weighs     map[topology.NodeID]float64 // the weights that it changes
	curves     []NodeCurve
}

// Propose makes the View that a change gives: ADD [COUNT n] [WEIGHT w] [ZONE z] [ADDR
// host:port ...], REMOVE node [node ...], WEIGHT node w [node w ...].
func (pl Planner) Propose(args []string) (*Proposal, error) {
	v := pl.View
	p := &Proposal{exact: true, from: v, weighs: map[topology.NodeID]float64{}}
	members := slices.Clone(v.Members())
	var err error
	switch what := strings.ToUpper(args[0]); {
	case what == "ADD":
		members, err = pl.planAdd(p, members, args[1:])
	case what == "REMOVE" && len(args) > 1:
		p.change = "remove"
		for _, name := range args[1:] {
			m, fault := FindMember(v, name)
			if fault != nil {
				return nil, fault
			}
			members = slices.DeleteFunc(members, func(e topology.Member) bool { return e.ID == m.ID })
			p.change += " " + m.Addr()
		}
	case what == "WEIGHT" && len(args) > 2 && len(args)%2 == 1:
		p.change = "weight"
		for i := 1; i < len(args); i += 2 {
			m, fault := FindMember(v, args[i])
			weight, bad := ParseWeight(args[i+1])
			if fault != nil || bad != nil {
				return nil, cmp.Or(fault, bad)
			}
			for j := range members {
				if members[j].ID == m.ID {
					members[j].Weight = weight
					if members[j].State == topology.Active { // the end of a change that is under way too
						members[j].Progress = 0
					}
				}
			}
			p.weighs[m.ID] = weight
			p.change += fmt.Sprintf(" %s %g", m.Addr(), weight)
		}
	default:
		return nil, errors.New("syntax error: PLAN ADD [COUNT n] [WEIGHT w] [ZONE z] [ADDR host:port ...] | REMOVE node [node ...] | WEIGHT node w [node w ...] | PIN slots node | UNPIN slots")
	}
	if err != nil {
		return nil, err
	}
	p.view, err = pl.Place(members)
	return p, err
}

// planAdd adds members. One whose address is given has the ID that it will have
// without a data directory, so that the plan holds for such a node; others get one of their own.
func (pl Planner) planAdd(p *Proposal, members []topology.Member, args []string) ([]topology.Member, error) {
	count, weight := 0, 1.0
	zone := ""
	var addrs []string
	for i := 0; i < len(args); i++ {
		word := strings.ToUpper(args[i])
		if i+1 == len(args) {
			return nil, fmt.Errorf("syntax error: %s without a value", word)
		}
		i++
		switch word {
		case "COUNT":
			v, ok := resp.ParseInt([]byte(args[i]))
			if !ok || v < 1 || v > maxPlanned {
				return nil, fmt.Errorf("count %.20q must be 1 to %d", args[i], maxPlanned)
			}
			count = int(v)
		case "WEIGHT":
			var err error
			if weight, err = ParseWeight(args[i]); err != nil {
				return nil, err
			}
		case "ZONE":
			zone = args[i] // the View checks it
		case "ADDR":
			addrs = append(addrs, args[i])
		default:
			return nil, fmt.Errorf("syntax error: %.32s", word)
		}
	}
	count = max(count, len(addrs), 1)
	if len(addrs) > maxPlanned {
		return nil, fmt.Errorf("%d addresses, limit %d", len(addrs), maxPlanned)
	}
	p.exact = false // a node with a data directory, which is the default, draws its ID
	p.change = fmt.Sprintf("add %d of weight %g", count, weight)
	for i := range count {
		m := topology.Member{State: topology.Active, Weight: weight, Zone: zone, Host: "new-" + strconv.Itoa(i+1), Boot: 1, Sequence: 1,
			ID: topology.NodeID(sha1.Sum(fmt.Appendf(nil, "%s\x00planned\x00%d", pl.Cluster, i)))}
		if i < len(addrs) {
			host, port, err := net.SplitHostPort(addrs[i])
			number, bad := strconv.ParseUint(port, 10, 16)
			if err != nil || bad != nil || number == 0 {
				return nil, fmt.Errorf("address %.64q is not host:port", addrs[i])
			}
			m.Host, m.Port = host, uint16(number)
			if slices.ContainsFunc(members, func(e topology.Member) bool { return e.Addr() == m.Addr() }) {
				return nil, fmt.Errorf("%.64s is a member already, or is given twice", addrs[i])
			}
			m.ID = DerivedID(pl.Cluster, host, m.Port)
			p.change += " " + addrs[i]
		}
		members = append(members, m)
	}
	return members, nil
}

// ParseWeight reads the weight of a member.
func ParseWeight(text string) (float64, error) {
	v, err := strconv.ParseFloat(text, 64)
	if err != nil || !(v >= 0 && v <= topology.MaxWeight) {
		return 0, fmt.Errorf("weight %.20q must be 0 to %d", text, topology.MaxWeight)
	}
	return v, nil
}

// FindMember finds the member that an operator names: by its ID, by the beginning of
// one, or by its address.
func FindMember(v *topology.View, name string) (*topology.Member, error) {
	var found *topology.Member
	for i := range v.Len() {
		m := v.Member(i)
		if name == m.Addr() || name == m.Host+":"+strconv.Itoa(int(m.Port)) {
			return m, nil
		}
		if name != "" && strings.HasPrefix(m.ID.String(), strings.ToLower(name)) {
			if found != nil {
				return nil, fmt.Errorf("%.40s is the beginning of several node IDs: give more of it", name)
			}
			found = m
		}
	}
	if found == nil {
		return nil, fmt.Errorf("no member is called %.64s: give a node ID, the beginning of one, or host:port (RING NODES lists them)", name)
	}
	return found, nil
}

// DerivedID is the ID of a node without a data directory.
func DerivedID(cluster, host string, port uint16) topology.NodeID {
	return topology.NodeID(sha1.Sum(fmt.Appendf(nil, "%s\x00%s\x00%d", cluster, host, port)))
}

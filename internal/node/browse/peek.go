package browse

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

const (
	maxShownValue    = 4096 // bytes of a string
	maxShownElements = 50
	maxShownElement  = 200 // bytes of a member, field or value
)

var errHidden = errors.New("the user may not read the key")

// kinds has the name of each type, and the command that a user must be allowed to see such a value.
var kinds = [engine.MaxTypes]struct{ name, reader, args string }{
	engine.TypeString:    {"string", "get", ""},
	engine.TypeHash:      {"hash", "hgetall", ""},
	engine.TypeSet:       {"set", "smembers", ""},
	engine.TypeSortedSet: {"zset", "zrange", "0 -1"},
	engine.TypeList:      {"list", "lrange", "0 -1"},
}

// peek answers PEEK. The owner is told which types the caller may read, so no other value leaves it.
func (s *Service) peek(q query) (any, error) {
	db, key := dbkey.DB(q.db), q.prefix
	name := dbkey.Name(db, key)
	if !q.rules.Reads(name) {
		return nil, errHidden
	}
	owner := s.o.View().OwnerMember(s.o.Engine.Sharding.Slot(key))
	if owner == nil {
		return nil, errors.New("the key's slot has no owner; see `ringcache cluster status`")
	}
	p, err := peekTopic.Ask(s.o.Members, owner, peekQuestion{string(name), readableTypes(q.rules, db, key)})
	if err != nil {
		return nil, fmt.Errorf("the owner %s cannot show the key: %w", owner.Addr(), err)
	}
	return p, nil
}

func readableTypes(rules *acl.Rules, db dbkey.DB, key []byte) (names []string) {
	for _, k := range kinds {
		args := [][]byte{[]byte(k.reader), key}
		for word := range strings.FieldsSeq(k.args) {
			args = append(args, []byte(word))
		}
		if cmd := command.Lookup(args[0]); cmd != nil && rules.CheckIn(db, cmd, args).Reason == acl.Allowed {
			names = append(names, k.name)
		}
	}
	return names
}

// ownKey is the owner's part of PEEK.
func (s *Service) ownKey(q peekQuestion) (controlapi.Peek, error) {
	db, key := dbkey.Split([]byte(q.Name))
	slot := s.o.Engine.Sharding.Slot(key)
	if err := s.fetch(slot, [][]byte{[]byte(q.Name)}); err != nil {
		return controlapi.Peek{}, err
	}

	tx, err := s.o.Engine.Lock(slot)
	if err != nil {
		return controlapi.Peek{}, errors.New("it does not serve the slot yet; try again")
	}
	defer tx.Unlock()
	tx.Select(db)
	it, _, present := tx.OpenToWrite(key)
	p := controlapi.Peek{Info: s.describe(db, key, it)}
	if !present {
		p.Info.Type = "none"
		return p, nil
	}
	p.Readable = slices.Contains(q.Types, p.Info.Type)
	switch {
	case it.Type != engine.TypeString:
		_, p.Info.Length = exec.Elements(tx, key, func(e *collection.Element) bool { return p.Readable && addElement(&p, it.Type, e) })
	case p.Readable:
		var x engine.String
		tx.FindString(&x, key, false)
		p.Value = beginning(x.AppendTo(nil, 0, maxShownValue+1), maxShownValue)
		p.Partial = x.Size > maxShownValue
	}
	return p, nil
}

// addElement reports whether there was room for it.
func addElement(p *controlapi.Peek, typ engine.Type, e *collection.Element) bool {
	full := len(p.Elements) == maxShownElements
	p.Partial = p.Partial || full || max(len(e.Member), len(e.Value)) > maxShownElement
	if full {
		return false
	}
	shown := controlapi.Element{Name: beginning(e.Member, maxShownElement), Value: beginning(e.Value, maxShownElement)}
	if typ == engine.TypeSortedSet {
		shown.Value = scoreText(e.Score)
	}
	p.Elements = append(p.Elements, shown)
	return true
}

// scoreText writes whole numbers, such as times, with all their digits.
func scoreText(score float64) string {
	if math.Abs(score) < 1e17 && score == math.Trunc(score) {
		return strconv.FormatInt(int64(score), 10)
	}
	return strconv.FormatFloat(score, 'g', -1, 64)
}

package exec

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// comparison is a condition on the value that a key has (Redis 8.4).
type comparison uint8

const (
	always comparison = iota
	ifEq              // the value equals
	ifNe
	ifDigestEq // the digest of the value equals
	ifDigestNe
)

func comparisonOf(word []byte) comparison {
	switch {
	case is(word, "IFEQ"):
		return ifEq
	case is(word, "IFNE"):
		return ifNe
	case is(word, "IFDEQ"):
		return ifDigestEq
	case is(word, "IFDNE"):
		return ifDigestNe
	}
	return always
}

// peek is Txn.Peek that gives only type and deadline unless the value is compared.
func (x comparison) peek(tx *engine.Txn, key []byte) (engine.Item, bool) {
	if x != always {
		return tx.Peek(key)
	}

	stat, found := tx.Stat(key)
	return engine.Item{Type: stat.Type, Deadline: stat.Deadline}, found
}

// holds compares the value of a key, if it was found. Without a value nothing
// is equal. ok is false when a digest was needed that is none.
func (x comparison) holds(value []byte, found bool, with []byte) (holds, ok bool) {
	switch {
	case x == always:
		return true, true
	case !found:
		return x == ifNe || x == ifDigestNe, true
	case x == ifEq || x == ifNe:
		return bytes.Equal(value, with) == (x == ifEq), true
	}
	var sum [8]byte
	if len(with) != 2*len(sum) {
		return false, false
	}
	if _, err := hex.Decode(sum[:], with); err != nil {
		return false, false
	}
	return binary.BigEndian.Uint64(sum[:]) == xxh3.Hash(value) == (x == ifDigestEq), true
}

// digest: DIGEST key
func digest(c *Call) {
	it, found := c.Tx.Get(c.Args[1])
	if c.notString(it) {
		return
	}
	if !found {
		c.W.Null()
		return
	}
	var sum [8]byte
	var text [16]byte
	binary.BigEndian.PutUint64(sum[:], xxh3.Hash(it.Value))
	hex.Encode(text[:], sum[:])
	c.W.Bulk(text[:])
}

// delEx: DELEX key [IFEQ v | IFNE v | IFDEQ d | IFDNE d]
func delEx(c *Call) {
	key := c.Args[1]
	var compare comparison
	var with []byte
	switch len(c.Args) {
	case 2:
	case 4:
		compare, with = comparisonOf(c.Args[2]), c.Args[3]
		if compare == always {
			c.W.Error(errCondition)
			return
		}
	default:
		WrongArity(c.W, c.Cmd.FullName())
		return
	}
	it, found := compare.peek(c.Tx, key)
	if !found {
		c.Tx.Outdate(key)
		c.W.Int(0)
		return
	}
	if compare != always && it.Type != engine.TypeString {
		c.W.Error(errCompareType)
		return
	}
	holds, ok := compare.holds(it.Value, true, with)
	if !ok {
		c.W.Error(errDigest)
		return
	}
	c.writeBool(holds && c.remove(key))
}

// msetEx: MSETEX numkeys key value [key value ...] [NX | XX] [EX s | PX ms |
// EXAT s | PXAT ms | KEEPTTL]. With a wrong number of keys it is called without
// a hold, and only answers.
func msetEx(c *Call) {
	n, ok := resp.ParseInt(c.Args[1])
	if !ok || n < 1 || n > math.MaxInt32 {
		c.W.Error(errNumKeys)
		return
	}
	if 2+2*n > int64(len(c.Args)) {
		c.W.Error(errPairs)
		return
	}
	end := int(2 + 2*n)
	var o setOptions
	if !o.parse(c, end, forMSetEx) {
		return
	}
	if deadline, ok := o.deadline(c); ok && c.setPairs(c.Args[2:end], &o, deadline) {
		c.W.Int(1)
	}
}

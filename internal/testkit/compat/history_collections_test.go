//go:build integration

package compat

import (
	"strconv"
	"strings"
)

// collections generates commands on hashes, sets, sorted sets and lists, among those of history.
type collections struct {
	*history
	newer bool // the other server has the commands of Redis 8.0
}

// keyOf returns a key that is meant for a type, and now and then one of any other.
func (h collections) keyOf(kind string) string {
	switch {
	case h.chance(3):
		return "{a}" + strconv.Itoa(h.IntN(12))
	case h.chance(3):
		kind = h.pick("h", "s", "z", "l")
	}
	return "{a}" + kind + strconv.Itoa(h.IntN(4))
}

func (h collections) member() string {
	switch h.IntN(30) {
	case 0:
		return h.pick("", "-0", "007", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "\x00\xff")
	case 1:
		return strings.Repeat("long", 20+200*h.IntN(3))
	case 2, 3, 4, 5, 6, 7, 8:
		return "m" + strconv.Itoa(h.IntN(8))
	case 9, 10, 11, 12, 13, 14:
		return strconv.Itoa(h.IntN(8))
	}
	return strconv.Itoa(h.IntN(1500) - 100)
}

func (h collections) fieldValue() string {
	if h.chance(3) {
		return strings.Repeat("v", h.IntN(6000))
	}
	return h.value()
}

// score is mostly a number whose sums are exact in any order.
func (h collections) score() string {
	if h.chance(2) {
		return h.pick("inf", "-inf", "+inf", "nan", "", " 1", "1 ", "x", "1e400", "1e-400", "0x10", "1_0", "-0", ".5", "5.", "+3", "1e3")
	}
	return h.validScore()
}

func (h collections) validScore() string {
	return strconv.FormatFloat(float64(h.IntN(160)-40)/4, 'f', -1, 64)
}

func (h collections) scoreEnd() string {
	if h.chance(15) {
		return h.pick("-inf", "+inf", "(-inf", "(inf")
	}
	return h.pick("", "", "(") + h.score()
}

func (h collections) nameEnd() string {
	if h.chance(15) {
		return h.pick("-", "+", "-", "+", "x", "", "+a", "[", "(")
	}
	return h.pick("[", "(") + h.member()
}

func (h collections) position() string {
	if h.chance(30) {
		return h.integer()
	}
	return strconv.Itoa(h.IntN(12) - 5)
}

func (h collections) count() string {
	return h.pick("0", "1", "1", "2", "3", "7", "60", "-1", "x")
}

// some returns a few of something, and rarely enough to make a collection large.
func (h collections) some(parts ...func() string) (args []string) {
	n := 1 + h.IntN(3)
	if h.chance(4) {
		n = h.IntN(700)
	}
	for range n {
		for _, part := range parts {
			args = append(args, part())
		}
	}
	return args
}

// maybe returns each of the options, which are words with spaces between, with a chance.
func (h collections) maybe(percent int, options ...string) (args []string) {
	for _, i := range h.Perm(len(options)) {
		if h.chance(percent) {
			args = append(args, strings.Fields(options[i])...)
		}
	}
	return args
}

// sources returns some keys, and on request their number before them.
func (h collections) sources(counted bool, kinds ...string) (keys []string) {
	for range []int{1, 2, 2, 3, 3, 7}[h.IntN(6)] {
		keys = append(keys, h.keyOf(h.pick(kinds...)))
	}
	switch {
	case !counted:
		return keys
	case h.chance(3):
		return cat(h.pick("0", "-1", "x", "99"), keys)
	}
	return cat(strconv.Itoa(len(keys)), keys)
}

func (h collections) next() []string {
	if len(h.queued) > 0 {
		return h.history.next()
	}
	var args []string
	switch h.IntN(14) {
	case 0:
		return h.history.next()
	case 1:
		return h.anyType()
	case 2, 3, 4:
		args = h.hashCommand()
	case 5, 6:
		args = h.setCommand()
	case 7, 8, 9:
		args = h.sortedSetCommand()
	case 10:
		args = h.nameCommand()
	default:
		args = h.listCommand()
	}
	if h.chance(2) && !strings.HasSuffix(args[0], "RANK") && args[0] != "SPOP" && !strings.HasSuffix(args[0], "SCAN") {
		return args[:len(args)-1]
	}
	return args
}

func (h collections) anyType() []string {
	k, other := h.keyOf(h.pick("h", "s", "z", "l")), "{a}"+strconv.Itoa(h.IntN(12))
	switch h.IntN(12) {
	case 0:
		return cat("DEL", k)
	case 1:
		return cat("EXPIRE", k, h.relative())
	case 2:
		return cat("RENAME", k, other)
	case 3, 4:
		return cat("COPY", k, other, "REPLACE")
	case 5:
		return cat("SCAN", "0", "COUNT", "100000", "TYPE", h.pick("hash", "SET", "zset", "list", "string"))
	case 6:
		return cat("MGET", k, other)
	}
	return cat(h.pick("TYPE", "TTL", "EXISTS", "PERSIST", "GET"), k)
}

// unordered returns the commands whose replies are compared without their order, or by their length.
func (h collections) unordered(prefix, random, option string) []string {
	k := h.keyOf(strings.ToLower(prefix))
	switch {
	case h.chance(50):
		return cat(prefix+"SCAN", k, h.pick("0", "0", "0", "x"), "COUNT", "100000", h.maybe(20, "MATCH 1*", "MATCH m[0-3]", "COUNT 0", "FOO"))
	case h.chance(20):
		return cat(prefix+random, k)
	}
	return cat(prefix+random, k, h.pick(h.count(), "-30", "100000", "-9223372036854775808"), h.maybe(40, option))
}

func (h collections) hashCommand() []string {
	k := h.keyOf("h")
	switch h.IntN(14) {
	case 0, 1, 2:
		return cat(h.pick("HSET", "HSET", "HMSET"), k, h.some(h.member, h.fieldValue))
	case 3:
		return cat("HSETNX", k, h.member(), h.fieldValue())
	case 4, 5:
		return cat(h.pick("HGET", "HEXISTS", "HSTRLEN"), k, h.member())
	case 6, 7:
		return cat(h.pick("HMGET", "HDEL"), k, h.some(h.member))
	case 8:
		return cat("HINCRBY", k, h.member(), h.integer())
	case 9:
		return cat("HINCRBYFLOAT", k, h.member(), h.float())
	case 10:
		return h.unordered("H", "RANDFIELD", "WITHVALUES")
	case 11, 12:
		if h.newer {
			return h.fieldTTLCommand(k)
		}
	}
	return cat(h.pick("HGETALL", "HKEYS", "HVALS", "HLEN"), k)
}

// fieldTTLCommand uses only deadlines that are past or far away, and the same for both servers.
func (h collections) fieldTTLCommand(k string) []string {
	fields, pairs := h.some(h.member), h.some(h.member, h.fieldValue)
	list := cat("FIELDS", strconv.Itoa(len(fields)), fields)
	if h.chance(5) {
		list[h.IntN(2)] = h.pick("0", "x", "9999")
	}
	at := h.pick("1", "-1", "x", "99999999999999999", "4102444800", "4102444800", "4102444801", "4102444900", "5102444900")
	switch h.IntN(8) {
	case 0, 1:
		return cat("HEXPIREAT", k, at, h.maybe(15, "NX", "XX", "GT", "LT"), list)
	case 2:
		return cat("HPEXPIREAT", k, at+"123", h.maybe(15, "NX", "XX", "GT", "LT"), list)
	case 3:
		return cat("HGETEX", k, h.maybe(40, "EXAT "+at, "PERSIST"), list)
	case 4:
		return cat("HSETEX", k, h.maybe(25, "FNX", "FXX", "EXAT "+at, "KEEPTTL"), "FIELDS", strconv.Itoa(len(pairs)/2), pairs)
	case 5:
		return cat(h.pick("HEXPIRE", "HPEXPIRE"), k, h.pick("0", "-1"), list)
	}
	return cat(h.pick("HEXPIRETIME", "HPEXPIRETIME", "HPEXPIRETIME", "HPERSIST", "HGETDEL"), k, list)
}

func (h collections) setCommand() []string {
	k := h.keyOf("s")
	switch h.IntN(14) {
	case 0, 1, 2, 3:
		return cat("SADD", k, h.some(h.member))
	case 4, 5:
		return cat(h.pick("SREM", "SMISMEMBER"), k, h.some(h.member))
	case 6:
		return cat("SISMEMBER", k, h.member())
	case 7:
		return cat("SMOVE", k, h.keyOf("s"), h.member())
	case 8:
		return cat(h.pick("SUNION", "SINTER", "SDIFF"), h.sources(false, "s"))
	case 9:
		return cat(h.pick("SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"), k, h.sources(false, "s"))
	case 10:
		return cat("SINTERCARD", h.sources(true, "s"), h.maybe(40, "LIMIT "+h.count()))
	case 11:
		return h.unordered("S", "RANDMEMBER", "")
	case 12:
		return cat("SPOP", k, h.pick("0", "-1", "x", "0", "100000"))
	}
	return cat(h.pick("SMEMBERS", "SCARD"), k)
}

func (h collections) limit() string {
	return "LIMIT " + h.pick("0", "0", "1", "5", "90", "-1") + " " + h.count()
}

func (h collections) sortedSetCommand() []string {
	k := h.keyOf("z")
	switch h.IntN(22) {
	case 0, 1, 2, 3:
		return cat("ZADD", k, h.some(h.validScore, h.member))
	case 4, 5:
		return cat("ZADD", k, h.maybe(20, "NX", "XX", "GT", "LT", "CH", "INCR"), h.some(h.score, h.member))
	case 6:
		return cat("ZINCRBY", k, h.score(), h.member())
	case 7:
		return cat(h.pick("ZREM", "ZMSCORE"), k, h.some(h.member))
	case 8:
		if h.newer && h.chance(50) {
			return cat(h.pick("ZRANK", "ZREVRANK"), k, h.member(), "WITHSCORE")
		}
		return cat(h.pick("ZSCORE", "ZRANK", "ZREVRANK"), k, h.member())
	case 9:
		return cat(h.pick("ZCOUNT", "ZCOUNT", "ZREMRANGEBYSCORE"), k, h.scoreEnd(), h.scoreEnd())
	case 10:
		return cat("ZREMRANGEBYRANK", k, h.position(), h.position())
	case 11, 12:
		return cat(h.pick("ZRANGE", "ZREVRANGE"), k, h.position(), h.position(), h.maybe(30, "WITHSCORES", "REV"), h.maybe(3, h.limit()))
	case 13:
		return cat(h.pick("ZRANGEBYSCORE", "ZREVRANGEBYSCORE"), k, h.scoreEnd(), h.scoreEnd(), h.maybe(50, "WITHSCORES", h.limit()))
	case 14:
		return cat("ZRANGE", k, h.scoreEnd(), h.scoreEnd(), "BYSCORE", h.maybe(50, "WITHSCORES", "REV", h.limit()))
	case 15:
		return cat("ZRANGESTORE", h.keyOf("z"), k, h.position(), h.position(), h.maybe(30, "BYSCORE", "REV", h.limit()))
	case 16:
		return cat(h.pick("ZPOPMIN", "ZPOPMAX"), k, h.maybe(60, h.count()))
	case 17:
		return cat("ZMPOP", h.sources(true, "z"), h.pick("MIN", "MAX", "min", "UP"), h.maybe(50, "COUNT "+h.count()))
	case 18, 19:
		return h.combineCommand(k)
	case 20:
		return h.unordered("Z", "RANDMEMBER", "WITHSCORES")
	}
	return cat("ZRANGE", k, "0", "-1", "WITHSCORES")
}

func (h collections) combineCommand(k string) []string {
	sources, weights := h.sources(true, "z", "z", "s"), "WEIGHTS"
	for range sources[1:] {
		weights += " " + h.pick("1", "1", "2", "0", "-1", "0.5")
	}
	name := h.pick("ZUNION", "ZINTER", "ZDIFF")
	options := h.maybe(30, weights, "AGGREGATE "+h.pick("MIN", "MAX", "SUM", "ALL"))
	switch h.IntN(5) {
	case 0:
		return cat("ZINTERCARD", sources, h.maybe(40, "LIMIT "+h.count()))
	case 1:
		return cat(name+"STORE", k, sources, options)
	}
	return cat(name, sources, options, h.maybe(70, "WITHSCORES"))
}

// nameCommand works on keys of its own, because ranges of names mean something only if all scores are equal.
func (h collections) nameCommand() []string {
	k := "{a}names" + strconv.Itoa(h.IntN(2))
	switch h.IntN(6) {
	case 0, 1:
		return cat("ZADD", k, h.some(func() string { return "0" }, h.member))
	case 2:
		return cat(h.pick("ZLEXCOUNT", "ZLEXCOUNT", "ZREMRANGEBYLEX"), k, h.nameEnd(), h.nameEnd())
	case 3:
		return cat("ZRANGE", k, h.nameEnd(), h.nameEnd(), "BYLEX", h.maybe(40, "REV", h.limit()), h.maybe(5, "WITHSCORES"))
	}
	return cat(h.pick("ZRANGEBYLEX", "ZREVRANGEBYLEX"), k, h.nameEnd(), h.nameEnd(), h.maybe(50, h.limit()))
}

func (h collections) listCommand() []string {
	k, end := h.keyOf("l"), h.pick("LEFT", "RIGHT", "left", "RIGHT", "UP")
	switch h.IntN(16) {
	case 0, 1, 2, 3:
		return cat(h.pick("LPUSH", "RPUSH", "LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), k, h.some(h.member))
	case 4:
		return cat(h.pick("LPOP", "RPOP"), k, h.maybe(50, h.count()))
	case 5:
		return cat("LMPOP", h.sources(true, "l"), end, h.maybe(50, "COUNT "+h.count()))
	case 6:
		return cat("LINDEX", k, h.position())
	case 7:
		return cat("LSET", k, h.pick("x", strconv.Itoa(h.IntN(400)-200), "0", "-1", "3"), h.fieldValue())
	case 8:
		return cat("LINSERT", k, h.pick("BEFORE", "AFTER", "after", "AT"), h.member(), h.member())
	case 9:
		return cat("LREM", k, h.pick("0", "1", "2", "-1", "-2", "x"), h.member())
	case 10:
		return cat("LTRIM", k, h.pick("0", "1", "3", h.position()), h.pick("-1", "-2", "-40", h.position()))
	case 11:
		return cat("LMOVE", k, h.keyOf("l"), end, h.pick("LEFT", "RIGHT"))
	case 12:
		return cat("RPOPLPUSH", k, h.keyOf("l"))
	case 13:
		return cat("LPOS", k, h.member(), h.maybe(40, "RANK "+h.pick("1", "2", "-1", "-2", "0"), "COUNT "+h.count(), "MAXLEN "+h.count()))
	case 14:
		return cat("LRANGE", k, h.position(), h.position())
	}
	return cat("LRANGE", k, "0", "-1")
}

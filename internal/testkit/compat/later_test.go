//go:build integration

package compat

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// This file says what is left out when the peer is a later Redis than 7.0, or Valkey.
// Beside Redis 7.0, which CI uses, nothing is.

// judged is show for a reply that is compared with the peer's. Later servers have reworded many
// errors, so only their codes count.
func judged(v resp.Value) string {
	if redistest.Later() {
		v = onlyCodes(v.Clone())
	}

	return show(v)
}

func onlyCodes(v resp.Value) resp.Value {
	for i, e := range v.Elems {
		v.Elems[i] = onlyCodes(e)
	}

	if v.Kind == resp.Error {
		code, _, _ := strings.Cut(string(v.Str), " ")
		v.Str = []byte(code)
	}

	return v
}

// disputed reports whether the peer may treat a command otherwise than Redis 7.0 does.
func disputed(args []string) bool {
	if !redistest.Later() {
		return false
	}

	line := strings.Join(args, " ")
	if strings.HasPrefix(line, "Z") && oddScore.MatchString(line) {
		return true // Valkey refuses a score that is hexadecimal, empty or padded
	}

	switch args[0] {
	case "BITCOUNT", "BITPOS", "GETEX":
		// Redis 7.0 answers for a missing key before it checks the other arguments.
		return !wellFormed.MatchString(line)
	case "SCAN":
		// Later servers refuse an empty or negative cursor, and Valkey an unknown type.
		return !plainCursor.MatchString(line) || (strings.Contains(line, " TYPE ") && !knownType.MatchString(line))
	case "CLUSTER":
		return strings.HasPrefix(line, "CLUSTER KEYSLOT") // Valkey answers it without a cluster too
	case "ZRANGE", "ZRANGESTORE", "ZRANGEBYLEX", "ZREVRANGEBYLEX", "ZRANGEBYSCORE", "ZREVRANGEBYSCORE":
		return strings.Contains(line, " LIMIT -") // for Valkey, a negative offset does not always mean none
	case "EVAL", "EVAL_RO", "SCRIPT":
		return slices.ContainsFunc(disputedLua, func(piece string) bool { return strings.Contains(line, piece) })
	}

	return false
}

// disputedLua has pieces of the snippets whose results have changed since Redis 7.0.
var disputedLua = []string{
	// They return the words of an error as a value.
	"pcall(redis.call,'nope')", "'incr','a','b').err", "redis.pcall('nope'), ", "redis.call('nope') end",

	// They show the server's version, or what it has added.
	"return os", "pairs(redis)", "pairs(cjson)", "REDIS_VERSION", "#!LUA",

	// They print a fraction or a NaN.
	"double=0.1", "'echo',0.1", "math.log(-2.5)",

	// They show the order of a table's keys, which Valkey hashes otherwise.
	"t['k'..i]=i", "name='a',id=1", `"user":"a"`, `"a":1,"a":2`, "name=1,id=2", "('long'):rep(30)", "'k'..r(30)",
	"cjson.encode(redis.call('lcs'",

	// Redis 8.8 sends the line break within its error.
	`error('a\nb')`,
}

// ownInHello matches what a later server says of itself in HELLO: its name and its modules.
var ownInHello = regexp.MustCompile(`"(redis|valkey)"|"modules".*`)

var oddScore = regexp.MustCompile(`0x|[ (]( |$)`)

var plainCursor = regexp.MustCompile(`^SCAN \d`)

var knownType = regexp.MustCompile(`(?i) TYPE (string|hash|set|zset|list)\b`)

var wellFormed = regexp.MustCompile(`(?i)^(` +
	`BITCOUNT \S+( -?\d+ -?\d+( BYTE| BIT)?)?|` +
	`BITPOS \S+ [01]( -?\d+( -?\d+( BYTE| BIT)?)?)?|` +
	`GETEX \S+( PERSIST| [EP]X(AT)? [1-9]\d{0,13})?)$`)

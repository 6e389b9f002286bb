package main

import "strings"

// Some frameworks keep a session in a hash. A login writes all fields, and later requests change one. To the judge
// the hash is one value, which is whole only if the field from the login is still there.

const (
	hashPrefix = sessionPrefix + "hash:"

	// The scripts give the hash its TTL in the same step, as a transaction does.
	loginScript  = `redis.call('HSET', KEYS[1], 'user', KEYS[1], 'data', ARGV[1]) return redis.call('PEXPIRE', KEYS[1], ARGV[2])`
	changeScript = `if redis.call('EXISTS', KEYS[1]) == 0 then return false end redis.call('HSET', KEYS[1], 'data', ARGV[1]) return redis.call('PEXPIRE', KEYS[1], ARGV[2])`
)

// hashWords returns the command of a call on a hash, or nil if that is the same as for a string.
func hashWords(key string, c *call) []any {
	switch {
	case !strings.HasPrefix(key, hashPrefix):
		return nil
	case c.verb == read:
		return []any{"hmget", key, "user", "data"}
	case c.verb == write:
		return []any{"eval", loginScript, 1, key, encode(key, c.value), c.ttl.Milliseconds()}
	case c.verb == change:
		return []any{"eval", changeScript, 1, key, encode(key, c.value), c.ttl.Milliseconds()}
	default:
		return nil
	}
}

// joinFields turns the reply to HMGET into the one that GET would give.
func joinFields(key string, fields []any) any {
	switch {
	case (len(fields) == 2) && (fields[0] == nil) && (fields[1] == nil):
		return nil
	case (len(fields) == 2) && (fields[0] == key) && (fields[1] != nil):
		return fields[1]
	default:
		return "part of a hash"
	}
}

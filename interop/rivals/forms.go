package main

import (
	"context"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// Libraries do the same jobs with different commands, and a cache may treat those differently.
var (
	loginForms   = []string{"setex", "setnx", "hash"}
	renewals     = []string{"read", "write", "expire"}
	lockForms    = []string{"setnx", "script", "hash"}
	counterForms = []string{"incr", "script", "hash"}
	tagForms     = []string{"set", "zset"}
)

// lifetime is the TTL of logins, locks and counters in seconds. It outlasts every run, so one that is
// gone was lost.
const lifetime = 24 * 60 * 60

const (
	unlockScript = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
		return redis.call('DEL', KEYS[1])`
	hashLockScript = `if redis.call('EXISTS', KEYS[1]) == 1 then return false end
		redis.call('HINCRBY', KEYS[1], ARGV[1], 1)
		return redis.call('EXPIRE', KEYS[1], ARGV[2])`
	hashUnlockScript = `if redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 then return 0 end
		return redis.call('DEL', KEYS[1])`
	countScript = `local n = redis.call('INCR', KEYS[1])
		if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end
		return n`
)

// commands concern one key, and are sent in one pipeline. The first has the answer that matters.
type commands [][]any

func (list commands) queue(ctx context.Context, pipeline redis.Pipeliner) (queued []*redis.Cmd) {
	for _, args := range list {
		command := redis.NewCmd(ctx, args...)
		command.SetFirstKeyPos(1)
		if args[0] == "EVAL" {
			command.SetFirstKeyPos(3)
		}

		_ = pipeline.Process(ctx, command) // it only queues
		queued = append(queued, command)
	}

	return queued
}

// send returns the first answer, which may be nil.
func (list commands) send(ctx context.Context, client *redis.ClusterClient) (any, error) {
	pipeline := client.Pipeline()
	queued := list.queue(ctx, pipeline)
	err := execute(ctx, pipeline)

	return queued[0].Val(), err
}

func (s *setting) loginValue(key string) []byte {
	return checker.AppendValue(nil, checker.Value{Key: workload.Hash(key)}, s.LoginSize)
}

func (s *setting) storeLogin(key string, isNew bool) commands {
	value := s.loginValue(key)

	switch {
	case s.LoginForm == "hash":
		return commands{{"HSET", key, "data", value, "lifetime", lifetime}, {"EXPIRE", key, lifetime}}
	case s.LoginForm == "setnx" && isNew:
		return commands{{"SET", key, value, "NX", "EX", lifetime}}
	default:
		return commands{{"SETEX", key, lifetime, value}}
	}
}

func (s *setting) readLogin(key string) commands {
	if s.LoginForm == "hash" {
		return commands{{"HGET", key, "data"}}
	}
	return commands{{"GET", key}}
}

// takeLock is answered with nil if somebody has the lock.
func (s *setting) takeLock(key string) commands {
	if s.LockForm == "hash" {
		return commands{{"EVAL", hashLockScript, 1, key, "holder of " + key, lifetime}}
	}
	return commands{{"SET", key, "holder of " + key, "NX", "EX", lifetime}}
}

func (s *setting) releaseLock(key string) commands {
	switch s.LockForm {
	case "script":
		return commands{{"EVAL", unlockScript, 1, key, "holder of " + key}}
	case "hash":
		return commands{{"EVAL", hashUnlockScript, 1, key, "holder of " + key}}
	}
	return commands{{"DEL", key}}
}

func (s *setting) raiseCounter(key string) commands {
	switch s.CounterForm {
	case "script":
		return commands{{"EVAL", countScript, 1, key, lifetime}}
	case "hash":
		return commands{{"HINCRBY", key, "count", 1}, {"EXPIRE", key, lifetime}}
	}
	return commands{{"INCR", key}, {"EXPIRE", key, lifetime}}
}

func (s *setting) addToTag(key, page string) commands {
	if s.TagForm == "zset" {
		return commands{{"ZADD", key, -1, page}}
	}
	return commands{{"SADD", key, page}}
}

func (s *setting) listTag(ctx context.Context, client *redis.ClusterClient, key string) ([]string, error) {
	if s.TagForm == "zset" {
		return client.ZRange(ctx, key, 0, -1).Result()
	}
	return client.SMembers(ctx, key).Result()
}

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// In these commands, @ stands for the prefix of a transaction's keys, and # for a drawn digit.
var (
	settingUp = []string{"SET @a one", "SET @b two EX 3600", "SET @n 5", "HSET @h 1 x 2 y", "SADD @s 1 2 3", "RPUSH @l x y", "ZADD @z 1 x 2 y"}

	reads = []string{
		"GET @a", "GET @c", "EXISTS @b", "EXISTS @a @b @c", "MGET @a @b @c", "STRLEN @b", "TYPE @h",
		"HGET @h #", "HLEN @h", "SISMEMBER @s #", "SCARD @s", "LRANGE @l 0 -1", "ZRANGE @z 0 -1", "ZCARD @z",
	}
	writes = []string{
		"SET @a #", "SET @b # EX 3600", "SET @c #", "MSET @a # @c #", "DEL @a", "DEL @b @h", "EXPIRE @a 3600", "PERSIST @b",
		"HSET @h # z", "SADD @s #", "SREM @s #", "ZADD @z # z",
	}
	changes = []string{"SET @c # NX", "GETDEL @a", "INCR @n", "APPEND @b #", "RPUSH @l #", "LPOP @l", "HSETNX @h # z", countingScript, clearingScript}

	inspecting = []string{
		"GET @a", "GET @b", "GET @c", "GET @n", "HMGET @h 0 1 2 3", "SMISMEMBER @s 0 1 2 3", "LRANGE @l 0 -1", "ZRANGE @z 0 -1",
		"PERSIST @a", "PERSIST @b",
	}
)

const (
	countingScript = "EVAL count 1 @n"
	clearingScript = "EVAL clear 0 @*"
)

var sources = map[string]string{
	"count": "return redis.call('INCRBY', KEYS[1], 10)",
	"clear": "local keys = redis.call('KEYS', ARGV[1]) for _, key in ipairs(keys) do redis.call('DEL', key) end return #keys",
}

// transactions are drawn ones, each on new keys. Their replies, and what they leave, are compared with Valkey's.
type transactions []transaction

type transaction struct {
	prefix    string
	commands  []string
	unsharded bool
}

func drawTransactions(d dice, p place) neighbour {
	all := make(transactions, d.between(20, 200))

	for i := range all {
		t := &all[i]
		t.unsharded = p.unsharded
		t.prefix = p.key("t", fmt.Sprint(i, ":"))
		if !p.tagged && d.oneIn(2) {
			t.prefix = fmt.Sprint("t:{", i, "}:")
		}

		choices := oneOf(d, reads, writes, slices.Concat(reads, writes, changes), slices.Concat(writes, []string{clearingScript}))
		for range d.between(1, 8) {
			t.commands = append(t.commands, strings.ReplaceAll(oneOf(d, choices...), "#", fmt.Sprint(d.IntN(4))))
		}
	}

	return all
}

func (n transactions) String() string { return fmt.Sprintf("%d drawn transactions", len(n)) }

func (n transactions) prepare(ctx context.Context, s *site) error {
	for _, t := range n {
		if _, err := t.send(ctx, s.direct.Pipeline(), settingUp); err != nil {
			return err
		}
	}

	return nil
}

func (n transactions) work(ctx context.Context, s *site, o *outcome) {
	const workers = 8

	together(workers, func(worker int) {
		client := s.client()
		defer client.Close()

		for i := worker; i < len(n); i += workers {
			n[i].run(ctx, client, o)
		}
	})
}

func (t transaction) run(ctx context.Context, client *redis.Client, o *outcome) {
	name := fmt.Sprintf("the transaction %q on %s", t.commands, t.prefix)

	replies, err := t.send(ctx, client.TxPipeline(), t.commands)
	if err != nil && t.mayBeRefused() {
		return
	}
	if err != nil {
		o.noteAnswer(name, "", err)
		return
	}

	left, err := t.send(ctx, client.Pipeline(), inspecting)
	o.noteAnswer(name, fmt.Sprint(replies, ", and left ", left), err)
}

// mayBeRefused finds a documented difference: in a sharded cluster, no command may follow a script that lists keys.
func (t transaction) mayBeRefused() bool {
	return !t.unsharded && slices.Contains(t.commands[:len(t.commands)-1], clearingScript)
}

// send returns the replies, or the errors among them.
func (t transaction) send(ctx context.Context, pipeline redis.Pipeliner, commands []string) (replies []any, err error) {
	var sent []*redis.Cmd
	for _, command := range commands {
		var args []any
		for word := range strings.FieldsSeq(strings.ReplaceAll(command, "@", t.prefix)) {
			args = append(args, word)
		}
		if args[0] == "EVAL" {
			args[1] = sources[args[1].(string)]
		}

		sent = append(sent, pipeline.Do(ctx, args...))
	}
	_, _ = pipeline.Exec(ctx) // each has its own error

	for _, command := range sent {
		if !errors.Is(command.Err(), redis.Nil) {
			err = errors.Join(err, command.Err())
		}
		replies = append(replies, command.Val())
	}

	return replies, err
}

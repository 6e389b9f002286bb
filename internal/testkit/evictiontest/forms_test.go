package evictiontest

import "strings"

// loss is what it costs the application that a key is missing.
type loss int

const (
	nothing loss = iota // no cache could have had the key, or nobody needs it
	miss
	login
	lock
	losses
)

// tally counts each kind of loss.
type tally [losses]int

// form is what an application sends for one use of a key. In its commands, $k stands for the key, $v for
// the value, $s and $ms for the TTL, and $at for the deadline.
type form struct {
	ask       [][]string // at most one command, whose reply says if the key is there; without it the key counts as missing
	ifFound   [][]string
	ifMissing [][]string // they store the key
	removes   bool       // the key is gone afterwards
	costs     loss
	ttl       int // seconds
}

// commands splits a text at semicolons and spaces.
func commands(text string) [][]string {
	var all [][]string
	for line := range strings.SplitSeq(text, ";") {
		if line != "" {
			all = append(all, strings.Fields(line))
		}
	}
	return all
}

// habit is how a library treats one kind of key. A script appears as the commands that it calls.
type habit struct {
	name    string
	key     string // with a verb for the ID
	ttl     int    // the usual one, in seconds
	store   string
	ask     string
	renew   string // follows ask
	release string // follows the last ask; only locks have it
	watched bool   // a watchdog asks for the lock while it is held

	fields    int  // bytes of a session's hash beside the value
	ownPrefix bool // a session's prefix depends on the application, so the stock class cannot know it
}

// create is the first use of a key.
func (h habit) create() *form {
	return &form{ifMissing: commands(h.store), ttl: h.ttl}
}

// use reads the key, and stores it anew if it is gone.
func (h habit) use(costs loss) *form {
	f := h.create()
	f.ask = commands(h.ask)
	f.ifFound = commands(h.renew)
	f.costs = costs
	return f
}

// finish is the last use of a key.
func (h habit) finish(costs loss) *form {
	return &form{ask: commands(h.ask), ifFound: commands(h.release), removes: h.release != "", costs: costs}
}

var rowKeys = []string{"p:%d", "product:%d:detail", ":1:views.decorators.cache.cache_page..GET.%032x", "laravel_database_cache_%040x"}

var rowHabits = []habit{
	{name: "SET", store: "SET $k $v", ask: "GET $k"},
	{name: "SETEX", ttl: 3600, store: "SETEX $k $s $v", ask: "GET $k"},
	{name: "SET PX", ttl: 86400, store: "SET $k $v PX $ms", ask: "GET $k"},
	{name: "SET NX EX", ttl: 300, store: "SET $k $v NX EX $s", ask: "GET $k"},
	{name: "SET and EXPIRE", ttl: 3600, store: "SET $k $v; EXPIRE $k $s", ask: "GET $k"},
	{name: "SETEX, renewed by EXPIRE", ttl: 1200, store: "SETEX $k $s $v", ask: "GET $k", renew: "EXPIRE $k $s"},
	{name: "SETEX, renewed by GETEX", ttl: 1200, store: "SETEX $k $s $v", ask: "GETEX $k EX $s"},
	{name: "HSET and EXPIRE", ttl: 3600, store: "HSET $k data $v; EXPIRE $k $s", ask: "HGET $k data"},
}

var loginHabits = []habit{
	{
		name: "Django", key: ":1:django.contrib.sessions.cache%032x", ttl: 1209600,
		store: "EXISTS $k; SET $k empty EX $s NX; GET $k; SET $k $v EX $s",
		ask:   "GET $k",
	},
	{
		name: "Laravel", key: "laravel_database_laravel_cache_:%040x", ttl: 7200, ownPrefix: true,
		store: "SETEX $k $s $v",
		ask:   "GET $k",
		renew: "SETEX $k $s $v",
	},
	{
		name: "PHP", key: "PHPREDIS_SESSION:%026x", ttl: 1440,
		store: "GET $k; SETEX $k $s $v",
		ask:   "GET $k",
		renew: "EXPIRE $k $s",
	},
	{
		name: "Spring Session", key: "spring:session:sessions:%036x", ttl: 1800, fields: 120,
		store: "HMSET $k creationTime $at lastAccessedTime $at maxInactiveInterval $s sessionAttr:SPRING_SECURITY_CONTEXT $v; PEXPIREAT $k $at",
		ask:   "HGETALL $k",
		renew: "EXISTS $k; HMSET $k lastAccessedTime $at; PEXPIREAT $k $at",
	},
}

var lockHabits = []habit{
	{name: "Django", key: ":1:lock:task:%d", ttl: 600, store: "SET $k $v NX PX $ms", ask: "GET $k", release: "DEL $k"},
	{name: "Laravel", key: "laravel_database_laravel_unique_job:%d", ttl: 60, store: "SET $k $v EX $s NX", ask: "GET $k", release: "DEL $k"},
	{name: "PHP", key: "PHPREDIS_SESSION:%026x_LOCK", ttl: 30, store: "SET $k $v NX PX $ms", ask: "GET $k", release: "DEL $k"},
	{name: "a heartbeat", key: "worker:%d", ttl: 60, store: "SET $k $v EX $s", ask: "EXPIRE $k $s", release: "DEL $k", watched: true},
	{
		name: "Redisson", key: "order:%d:lock", ttl: 30, watched: true,
		store:   "EXISTS $k; HINCRBY $k $v 1; PEXPIRE $k $ms",
		ask:     "HEXISTS $k $v",
		renew:   "PEXPIRE $k $ms",
		release: "HINCRBY $k $v -1; DEL $k",
	},
}

package main

const limiter = `
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return count`

const unlock = `
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0`

const slidingWindow = `
local now = tonumber(ARGV[1])
local window = tonumber(ARGV[2])
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - window)
if redis.call('ZCARD', KEYS[1]) >= 2 * window then return 0 end
redis.call('ZADD', KEYS[1], now, 'r' .. ARGV[1])
return redis.call('PEXPIRE', KEYS[1], 3600000)`

var counterScripts = []recipe{
	{do: "EVALSHA $sha 1 $key 60000", note: "of a limiter", script: limiter},
	{do: "EVAL $script 1 $key 60000", note: "of a limiter", script: limiter},
	{do: "EVALSHA $sha 1 $key $stored", note: "that unlocks", script: unlock, after: "$store", traits: oncePerKey},
	{do: "EVAL_RO $script 1 $key", note: "with GET", script: `return redis.call('GET', KEYS[1])`},
}

var stringScripts = []recipe{
	{do: "EVALSHA $sha 1 $key $bit", note: "with SETBIT", script: `return 1 + redis.call('SETBIT', KEYS[1], ARGV[1], 1)`},
}

var hashScripts = []recipe{
	{do: "EVALSHA_RO $sha 1 $key", note: "with HGETALL", script: `return #redis.call('HGETALL', KEYS[1])`},
}

var sortedSetScripts = []recipe{
	{do: "EVALSHA $sha 1 $key $now $size", note: "of a sliding window", script: slidingWindow, traits: resizes},
}

var patternScripts = []recipe{
	onText("with gsub", `return #text:gsub('(%a+) (%a+)', '%2 %1')`),
	onText("with gmatch", `local n = 0 for _ in text:gmatch('%a+') do n = n + 1 end return n`),
	onText("with find", `return text:find('%d+') or 1`),
	onText("with a pattern that trims", `return #text:match('^%s*(.-)%s*$')`),
	onText("with a pattern that backtracks", `return text:match('(.*)=(.*)') or 1`),
	onText("with cjson", `return #cjson.decode(cjson.encode({id = 1, body = text})).body`),
}

// onText is the recipe of a script that has its key's value in the variable text.
func onText(note, body string) recipe {
	return recipe{do: "EVALSHA_RO $sha 1 $key", note: note, script: "local text = redis.call('GET', KEYS[1]) " + body}
}

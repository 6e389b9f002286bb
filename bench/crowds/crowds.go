package main

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
)

// crowd is something that many clients do.
type crowd struct {
	name   string
	secure bool
	join   func(c *loadconn.Conn) // follows each connect; nil if connecting is part of the act
	act    func(t *trial)
}

var crowds = []crowd{
	{name: "pool", join: ping, act: storePages},
	{name: "subscribers", join: subscribe, act: publish},
	{name: "tracking", join: track, act: readMissing},
	{name: "slow readers", join: ping, act: readSlowly},
	{name: "script", join: ping, act: flushTag},
	{name: "TLS handshakes", secure: true, act: connectAtOnce},
	{name: "TLS pool", secure: true, join: ping, act: storePages},
}

var page = strings.Repeat("p", 20_000)

func ping(c *loadconn.Conn) { c.Do("PING") }

func subscribe(c *loadconn.Conn) { c.Do("SUBSCRIBE", "news") }

func track(c *loadconn.Conn) {
	c.Do("HELLO", "3")
	c.Do("CLIENT", "TRACKING", "ON")
}

// storePages has every client store 20 KB at once. They share one key, so that only buffers displace entries.
func storePages(t *trial) { t.askAll(encode("SET", "page", page)) }

// publish sends five messages of 2 KB to all.
func publish(t *trial) {
	for range 5 {
		t.control.Do("PUBLISH", "news", page[:2000])
		t.each(func(_ int, c *loadconn.Conn) { c.Skip(1) })
	}
}

// readMissing has each client look for 200 keys of its own that do not exist.
func readMissing(t *trial) {
	const keys = 200

	t.each(func(i int, c *loadconn.Conn) {
		args := []string{"EXISTS"}
		for k := range keys {
			args = append(args, fmt.Sprintf("app:cache:user:profile:%012d", i*keys+k))
		}
		c.Send(encode(args...))
	})
	t.each(func(_ int, c *loadconn.Conn) { c.Skip(1) })
}

// readSlowly has one client in a hundred ask for 5 MB and read nothing for two seconds. The others
// read one page meanwhile.
func readSlowly(t *trial) {
	const pages = 250
	slow := t.clients[:len(t.clients)/100+1]
	others := t.clients[len(slow):]

	t.control.Do("SET", "page", page)
	for i := range slow {
		slow[i].Send(bytes.Repeat(encode("GET", "page"), pages))
	}

	pause := time.After(2 * time.Second)
	for i := range others {
		others[i].Do("GET", "page")
	}
	<-pause

	for i := range slow {
		slow[i].Skip(pages)
	}
}

// flushTag has a script delete the 120,000 keys that a set names, as frameworks do.
func flushTag(t *trial) {
	const names, batch = 120_000, 1000
	const script = `local names = redis.call('SMEMBERS', KEYS[1])
		for at = 1, #names, 500 do redis.call('DEL', unpack(names, at, math.min(at + 499, #names))) end
		return redis.call('DEL', KEYS[1])`

	c := &t.clients[0]
	for at := 0; at < names; at += batch {
		args := []string{"SADD", "tag"}
		for i := range batch {
			args = append(args, fmt.Sprintf("q:%032x", at+i))
		}
		c.Do(args...)
	}
	c.Do("EVAL", script, "1", "tag")
}

// connectAtOnce is what follows a deployment.
func connectAtOnce(t *trial) {
	t.each(func(_ int, c *loadconn.Conn) { *c = *t.dial() })
	t.together(ping)
}

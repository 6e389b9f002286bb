//go:build integration

package proxy

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// memcachedStory is sent line by line. LONG is a key that is too long, and HUGE such a value.
const memcachedStory = `set a 0 0 1;x;set b 4294967295 1999 0;;get a b  c a ;gets a
cas a 5 0 1 CAS;y;cas a 0 0 1 CAS;z;cas c 0 0 1 CAS;z;get a
;bogus;GET a;get;set a;set a 0 0 1 2 3;incr a;touch a;delete;cas a 0 0 1;verbosity;stats bogus
set a x 0 1;set a 0 x 1;set a 0 0 -1;cas a 0 0 1 x;set a 0 0 1;xyz;get a
get a LONG
set LONG 0 0 1;x;delete LONG;incr LONG 1;touch LONG 1;mg LONG v;ms LONG 1;x
delete a 1;delete a 0 x;delete a 0 noreply;delete a 0;delete noreply;verbosity 0;verbosity 0 noreply;verbosity noreply
set n 3 0 20;18446744073709551615;incr n 2;decr n 5;incr n -1;incr n x;incr n 18446744073709551616;incr b 1;incr n +7
touch a x;gat x a;gat 1;flush_all x
set a 0 0 1;x;add a 0 0 HUGE;get a;set a 0 0 HUGE;get a;set a 0 0 1;x;ms a HUGE;get a
set a 0 2592001 1;x;get a;set a 0 2100000000 1;x;get a;gat -1 a;get a
mg;ms;md;ma;mn;me none;ms a;ms a x;ms a 1 Fx;x;ms a 1 MX;x;ms a 1 MSS;x;ms a 1 !;x;ms a 1;xyz
mg a v v;mg a !;mg a Tx;md a !;ma a MX;ma a Dx;mg b O12345678901234567890123456789012;mg * b;mg b Lpath Phint
ms AAEgAg== 1 b k;x;mg AAEgAg== b k v;md AAEgAg== b q;mg AAEgAg== b q
ms h 1;x;mg h h u;mg h h;mg h h
mg lease N1999 c v t
mg lease N1999 v;md lease;mg lease N1999;ms lease 1 CCAS;x;mg lease c
ms lease 1 CCAS T1999 c;y
md lease I T2999;ms lease 1 CCAS;z;ms lease 1 CCAS I;w;mg lease v t c
mg lease v;md lease I;mg lease;ms lease 1 CCAS;z;md lease CCAS;mg lease c
md lease CCAS k O1;ma m N0 J5 v c
ma m CCAS v;ma m CCAS v;ms m 1 MA CCAS;1;mg m t T1999;mg m T2999 t
flush_all;get b n;set a 0 0 1;x;flush_all 0 noreply;get a`

// memcachedRequests are templates: one of the choices in braces is taken. Numbers never get shorter,
// which memcached would pad.
var memcachedRequests = []string{
	"{set|add|replace} KEY {0|7} {0|1999|-1} 4{| noreply};{5000|text}",
	"{append|prepend} KEY 1 1 1{| noreply};x", "cas KEY 0 0 1 1;x",
	"{get|gets|gat 0|gats 2999} KEY{| KEY| KEY KEY}", "delete KEY{| noreply}", "{incr|decr} KEY 3{| noreply}", "touch KEY {0|3999|-1}",
	"mg KEY{| N1999}{|| R2500}{|| T4999| T0}{| v}{| k}{| f}{| s}{| t}{| c}{| q}{| Oab}",
	"ms KEY 4{| F9}{| T1999}{| ME| MR| MS}{|||| C1| C1 I}{| c}{| k}{| q}{| O1};{5000|text}", "ms KEY 1 {MA|MP}{|| C1}{| q};x",
	"md KEY{| I| I T5999}{||| C1}{| q}{| k}{| O2}",
	"ma KEY{| N1999 J5000}{| D2}{| MD| M+}{||| C1}{|| T2999}{| t}{| c}{| v}{| q}{| k}{| O3}",
}

func TestAnswersAsMemcachedDoes(t *testing.T) {
	t.Parallel()
	theirs := dialText(t, clustertest.StartProgram(t, "memcached", "-l", "127.0.0.1", "-p", "{port}", "-u", "nobody").Addr)
	if stats := theirs.do("stats"); !strings.Contains(stats, "version "+memcache.Version) {
		t.Skip("needs memcached " + memcache.Version)
	}
	ours := dialText(t, startMemcachedProxy(t, Options{}, startRing(t, 2)[0].Addr).MemcachedAddr())
	fill := strings.NewReplacer("LONG", strings.Repeat("k", 251), "HUGE", "2000000;"+strings.Repeat("v", 2_000_000))
	for line := range strings.SplitSeq(fill.Replace(memcachedStory), "\n") {
		ours.want(line, theirs.do(line))
	}
	rnd, choice := rand.New(rand.NewPCG(1, 1)), regexp.MustCompile(`{.*?}`)
	pick := func(of []string) string { return of[rnd.IntN(len(of))] }
	for i := 0; i < scaled(300, 5000) && !t.Failed(); i++ {
		pipeline := "mn"
		for range 4 {
			pipeline += ";" + strings.ReplaceAll(pick(memcachedRequests), "KEY", "{a|b|c}")
		}
		pipeline = choice.ReplaceAllStringFunc(pipeline, func(of string) string { return pick(strings.Split(of[1:len(of)-1], "|")) })
		ours.want(pipeline, theirs.do(pipeline))
	}
}

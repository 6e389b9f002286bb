//go:build integration

package dumpfile

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// TestAOFAgreesWithItsServer sends random commands to Redis, and compares its files with its keys.
func TestAOFAgreesWithItsServer(t *testing.T) {
	commands := strings.Split("set K N;set K N ex 9N00;setnx K N;set K N keepttl;mset K N K N;msetnx K N K N;getset K N;incr K;decrby K N;"+
		"incrbyfloat K 0.5;append K N;setrange K N x;setbit K N 1;bitop xor K K K;del K K;unlink K;getdel K;expire K 9N00;persist K;"+
		"getex K px 9N00000;pexpire K 0;rename K K;renamenx K K;copy K K replace;hset hN f v;rename hN K;"+
		"move K D;move K D;copy K K db D;copy K K db D replace;select D;select D;"+
		"rpush K v;lpop K;lmove K K left left;sadd K v;smove K K v;srem K v;xgroup create K g 0 mkstream;set K N nx;set K N xx;"+
		"hset K fN N;hdel K fN;hincrbyfloat K f 0.5;sadd K N N N;spop K;sunionstore K K K;zadd K N mN N mN;zpopmin K;zunionstore K 2 K K;"+
		"zrangestore K K 0 1;lpush K N N;ltrim K 0 2;rpoplpush K K;sort K alpha store K", ";")
	for seed, preamble := range []string{"yes", "no"} {
		dir, random := t.TempDir(), rand.New(rand.NewPCG(uint64(seed), 0))
		redis := clustertest.Talk(t, clustertest.StartRedis(t, "--dir", dir, "--appendonly", "yes", "--appendfsync", "no",
			"--aof-use-rdb-preamble", preamble, "--aof-timestamp-enabled", "yes").Addr)
		fill := regexp.MustCompile("[KND]")
		for round := range 6 {
			for range 300 {
				redis(fill.ReplaceAllStringFunc(commands[random.IntN(len(commands))], func(s string) string {
					if s == "D" {
						return fmt.Sprint(random.IntN(3))
					}
					return strings.TrimSuffix(s, "N") + fmt.Sprint(random.IntN(60))
				}))
			}
			if round%3 == 1 {
				redis("flushdb")
			}
			got, err := contents(t, filepath.Join(dir, "appendonlydir"), importer.AllDatabases)
			want := map[string]string{}
			for db := range dbkey.DB(3) {
				redis("select", db.String())
				for _, key := range redis("keys *").Elems {
					name := string(importer.Shown(dbkey.Name(db, key.Str)))
					v := redis("dump", key.Text())
					if got[name] != "" || got["!"+name] == "" {
						want[name] = fmt.Sprintf("%s@%d", describe(v.Str), max(redis("pexpiretime", key.Text()).Int, 0))
					}
				}
			}
			for key := range got {
				if key[0] == '!' {
					delete(got, key)
				}
			}
			if diff := cmp.Diff(want, got); diff != "" || err != nil || len(want) < 20 {
				t.Fatalf("seed %d, round %d: %d keys, %v\n%s", seed, round, len(want), err, diff)
			}
			if round%2 == 1 {
				redis("bgrewriteaof")
				clustertest.Eventually(t, "rewrite", func() bool {
					return strings.Contains(redis("info persistence").Text(), "aof_rewrite_in_progress:0")
				})
			}
		}
	}
}

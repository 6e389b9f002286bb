package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// From 46a1007 on, the archive of a node also has collections in their packed and paged forms, a key in another
// database, a rule that protects the database, a max-value that was set at run time, and entries of
// typed caches with versions and tags.

// hashDumpFile is a payload of DUMP. Records that lack it have none of the above.
const hashDumpFile = "hash.dump"

const storedRule = "page:* collapse=500ms"

// storedCollection is a command that makes a collection, and one that reads all its elements.
type storedCollection struct{ write, read []string }

func storedCollections() (all []storedCollection) {
	for _, size := range []int{4, 6000} {
		var words []string
		for i := range size {
			words = append(words, strconv.Itoa(1_000_000+i))
		}

		key := func(kind string) string { return fmt.Sprint(kind, ":", size) }
		all = append(all,
			storedCollection{append([]string{"HSET", key("hash")}, words...), []string{"HGETALL", key("hash")}},
			storedCollection{append([]string{"SADD", key("set")}, words...), []string{"SMEMBERS", key("set")}},
			storedCollection{append([]string{"ZADD", key("zset")}, words...), []string{"ZRANGE", key("zset"), "0", "-1", "WITHSCORES"}},
			storedCollection{append([]string{"RPUSH", key("list")}, words...), []string{"LRANGE", key("list"), "0", "-1"}})
	}

	return all
}

func storeCollections(t *testing.T, addr, dir string) {
	for _, c := range storedCollections() {
		reply(t, addr, c.write...)
	}
	must(t, os.WriteFile(filepath.Join(dir, hashDumpFile), reply(t, addr, "DUMP", "hash:4").Str, 0o600))
	reply(t, addr, "HPEXPIREAT", "hash:4", fmt.Sprint(int64(deadline)), "FIELDS", "1", "1000000")

	reply(t, addr, "SET", "elsewhere", "3")
	reply(t, addr, "MOVE", "elsewhere", "3")

	reply(t, addr, "RING", "PROTECT", "SET", storedRule)
	reply(t, addr, "RING", "MAXVALUE", "300000")
}

func hasCollections(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, hashDumpFile))

	return err == nil
}

func checkCollections(t *testing.T, addr, dir string) {
	for _, c := range storedCollections() {
		var got []string
		for _, e := range reply(t, addr, c.read...).Elems {
			if len(e.Elems) == 2 { // a member with its score
				got = append(got, strconv.Itoa(int(e.Elems[1].Float)), e.Elems[0].Text())
			} else {
				got = append(got, e.Text())
			}
		}

		if unordered := len(c.read) == 2; unordered {
			slices.Sort(got)
		}
		if !slices.Equal(got, c.write[2:]) {
			t.Errorf("%v: got %d elements, which are not the %d that were stored", c.read, len(got), len(c.write[2:]))
		}
	}

	reply(t, addr, "RESTORE", "restored hash", "0", readText(t, dir, hashDumpFile))
	for _, c := range []struct{ what, got, want string }{
		{"the restored hash", reply(t, addr, "HGET", "restored hash", "1000002").Text(), "1000003"},
		{"a field's deadline", texts(reply(t, addr, "HPEXPIRETIME", "hash:4", "FIELDS", "1", "1000000").Elems), fmt.Sprint(int64(deadline))},
		{"the key in database 3", field(reply(t, addr, "RING", "BROWSE", "KEYS", "DB", "3"), "keys", "key").Text(), "elsewhere"},
		{"protect.json", field(reply(t, addr, "RING", "PROTECTION"), "rules", "rule").Text(), storedRule},
		{"limits.json", reply(t, addr, "RING", "MAXVALUE").Text(), "300000"},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, c.got, c.want)
		}
	}
}

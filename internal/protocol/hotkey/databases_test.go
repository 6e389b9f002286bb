package hotkey

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

func TestKeysOfOtherDatabasesAreSpeltAndMatched(t *testing.T) {
	for _, key := range []string{"user:1", "", `db3:"x"`, "a*", "a;b", dbkey.NameString(3, "x")} {
		for _, db := range []dbkey.DB{0, 3, 1023} {
			name := dbkey.NameString(db, key)
			p, err := keypattern.Parse(keypattern.Quote(name))
			if keypattern.Unquote(keypattern.Quote(name)) != name || err != nil || p.Name() != name || p.Prefix {
				t.Errorf("%q of database %d is spelt %s, and read as %+v, %v", key, db, keypattern.Quote(name), p, err)
			}
		}
	}
	for word, want := range map[string][3]bool{`user:*`: {true, true, true}, `db1:"user:"*`: {false, true, false}, `db2:""*`: {false, false, true}} {
		r, err := ParseRule(word + " never")
		if err != nil || r.Pattern.String() != word {
			t.Fatalf("%s: %v, %v", word, r, err)
		}
		for db := range dbkey.DB(3) {
			ofClient, _ := Match(RulesIn(db, []Rule{r}), "user:1")
			if r.Matches(dbkey.NameString(db, "user:1")) != want[db] || (ofClient.Mode == Never) != want[db] {
				t.Errorf("%s in database %d: want %v", word, db, want[db])
			}
		}
	}
}

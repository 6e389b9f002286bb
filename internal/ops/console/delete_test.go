package console

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/delprefix"
)

// cleaner logs in a user who may delete the keys page:* of database 3, and selects that for the site.
func (s site) cleaner() *http.Cookie {
	s.redis(strings.Fields("ACL SETUSER cleaner on >cleaner-pw " + Viewer + " ~page:* +del +delprefix db=3")...)
	s.redis("SELECT", "3")

	return s.as("cleaner")
}

func (s site) deletion(cookie *http.Cookie, route string, body object) (d deletion) {
	s.t.Helper()
	if err := json.Unmarshal(s.expect(200, request(cookie, route, body)).Body.Bytes(), &d); err != nil {
		s.t.Fatal(err)
	}

	return d
}

func (s site) holds(keys int64) {
	s.t.Helper()
	if v, err := s.data.Ask(s.t.Context(), "DBSIZE"); err != nil || v.Int != keys {
		s.t.Fatalf("%d keys, want %d: %v", v.Int, keys, err)
	}
}

func TestDeletingNeedsTheRightsOfTheDataPort(t *testing.T) {
	s := newSite(t)
	cleaner := s.cleaner()
	operator := s.as("op")

	for _, kind := range []string{"delete-key", "delete-prefix"} {
		s.expect(401, request(nil, "plan", order{kind, []string{"page:", "3"}}))
		s.expect(403, request(operator, "plan", order{kind, []string{"page:", "3"}}))

		for args, status := range map[string]int{
			"page: 3": 200, `db3:"page:" 0`: 200, "page: 0": 403, `db0:"page:" 3`: 403, "page 3": 403, "user: 3": 403,
			"page: x": 400, "page: -1": 400, "page: 1000": 400, `db3:"page: 3`: 400,
		} {
			s.expect(status, request(cleaner, "plan", order{kind, strings.Fields(args)}))
		}
	}

	s.redis(strings.Fields("ACL SETUSER root on >root-pw ~* +@all")...)
	s.expect(400, request(s.as("root"), "plan", order{"delete-prefix", []string{"", "0"}}))
}

func TestDeletingAKeyAndAPrefix(t *testing.T) {
	s := newSite(t)
	s.redis("SET", "page:1", "of database 0")
	cleaner := s.cleaner()
	for _, key := range []string{"page:1", "page:2", "page:*", "page:\x00\xff", "pages"} {
		s.redis("SET", key, "v")
	}

	for key, want := range map[string]int64{"page:*": 1, `"page:\x00\xff"`: 1, "page:absent": 0} {
		if d := s.deletion(cleaner, "confirm", object{"token": s.propose(cleaner, "delete-key", key, "3").Token}); !d.Done || d.Keys != want {
			t.Errorf("%s: %+v", key, d)
		}
	}

	plan := s.propose(cleaner, "delete-prefix", "page:", "3")
	s.expect(400, request(cleaner, "confirm", object{"token": plan.Token}))
	s.holds(3)

	confirmation := object{"token": plan.Token, "name": plan.Name}
	begun := object{"id": s.deletion(cleaner, "confirm", confirmation).ID}
	s.deletions.running.Wait() // no page asks meanwhile
	if d := s.deletion(cleaner, "deletion", begun); !d.Done || d.Keys != 2 {
		t.Errorf("%+v", d)
	}
	s.expect(400, request(s.as("op"), "deletion", begun))
	s.expect(409, request(cleaner, "confirm", confirmation))

	s.holds(1)
	s.redis("SELECT", "0")
	s.holds(1)
}

func TestDeletionsAreBoundedAndEndWithTheConsole(t *testing.T) {
	var ds deletions
	done := func(context.Context, int64) (delprefix.Progress, error) { return delprefix.Progress{Done: true}, nil }
	endless := func(context.Context, int64) (delprefix.Progress, error) { return delprefix.Progress{}, nil }

	if err := ds.start(deletion{ID: "gives way"}, done); err != nil {
		t.Fatal(err)
	}
	ds.running.Wait()
	for i := range maxDeletions + 1 {
		if err := ds.start(deletion{ID: strconv.Itoa(i)}, endless); (err != nil) != (i == maxDeletions) {
			t.Errorf("deletion %d: %v", i, err)
		}
	}

	ds.close()
	if d, _ := ds.find("0", ""); !strings.Contains(d.Error, "incomplete") || ds.start(deletion{}, done) == nil {
		t.Errorf("after the close: %+v", d)
	}
}

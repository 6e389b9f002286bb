package classrules_test

import (
	"testing"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// classOf108dd9ae is the profile's class in that release.
const classOf108dd9ae = "sessions high PHPREDIS_SESSION:* :1:django.contrib.sessions.* _session_id:* rack:session:* sess:* spring:session:*"

func withProfile(o *node.Options) { o.Profile = setting.ProfileProduction }

func (c *cluster) bytesOf(class string) int64 {
	for _, use := range c.Get("a").Node.Engine().KeyClasses() {
		if use.Name == class {
			return use.Bytes
		}
	}

	c.t.Fatalf("there is no class %s", class)
	return 0
}

// The names are as the stores wrote them.
func TestProfileMissedTheSessionsOfStockStores(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.file = withProfile
		c.Add("a")

		for store, key := range map[string]string{
			"phpredis in a cluster": "PHPREDIS_CLUSTER_SESSION:4btiojcrq8gili4b7sal5j7gla",
			"PHP's memcached":       "memc.sess.key.8cpkb7qqf3rgu2cbm0mjn5iu3d",
			"Symfony on Redis":      "sf_sci3qnqske65nijrcrtck1ghhm1",
			"Symfony on memcached":  "sf2soa4d5huoiv70tg99ks7diqdasi",
			"Flask-Session":         "session:d8135798-fcf4-4241-9bfd-2849e93dcf71",
			"redis-actionpack":      "2::6027d8e289ca16b8af185d1f2d0faa9ac6ca4ba9dcf34c3a9fe0c184f4b55693",
			"the same, as advised":  "session:2::6f3ae33afce0778de3230454ee95319153a76d288ac776e60b78352e23db0b80",
		} {
			before := c.bytesOf("sessions")
			c.store(key, 1)
			if c.bytesOf("sessions") == before {
				t.Errorf("%s: %s has no class", store, key)
			}
		}
	})
}

func TestProfileLeavesTheKeysOfAnOperatorsClassAlone(t *testing.T) {
	for _, class := range []string{"logins high session:* quota=20%", `logins high db0:""* quota=20%`} {
		simulate(t, func(c *cluster) {
			c.file = withProfile
			c.Add("a")
			c.order("a", "CLASS SET", class, "OK")
			c.store("session:", 10)

			if c.bytesOf("logins") == 0 || c.bytesOf("sessions") != 0 {
				t.Errorf("%s: %+v", class, c.Get("a").Node.Engine().KeyClasses())
			}
			c.notes("overrules", false)

			c.order("a", "CLASS REMOVE", "logins", "OK")
			c.follows("a", "config "+setting.SessionClass)
			c.order("a", "CLASS SET", "logins high sess:*", "given twice")
		})
	}
}

// An older member compares the digests among the figures, and nothing else.
func TestOlderMembersTakeTheProfilesClassForTheirOwn(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.file = withProfile
		c.Add("a")
		c.file = func(o *node.Options) {
			withProfile(o)
			o.KeyClasses = []string{classOf108dd9ae}
		}
		c.Add("b", "a")
		c.Settled()

		for _, class := range []string{"locks high lock:*", "logins high session:*"} {
			c.order("a", "CLASS SET", class, "OK")

			nodes := ask[[]controlapi.Node](c, "a", "NODES")
			if a, b := nodes[0].Figures.Rules[0], nodes[1].Figures.Rules[0]; a != b || a.Setting != controlapi.SettingClasses {
				t.Errorf("%+v and %+v", a, b)
			}
		}

		// Members of this release see more: b really lacks the new names.
		c.notes("members differ in key-classes", true)
	})
}

package doors

import "testing"

func TestClassesAndTheListOfRulesAreForUsersWhoMayReadAllKeys(t *testing.T) {
	s := newSite(t)

	for _, user := range spellers {
		s.root.must("RING", "CLASS", "SET", "logins high session:*")

		c := s.addUser(user.name, user.rules)
		for _, order := range [][]string{{"RING", "RULES"}, {"RING", "CLASS", "SET", "logins high app:*"}, {"RING", "CLASS", "REMOVE", "logins"}} {
			if reply := c.do(order...); refused(reply) != (user.name != "full") {
				t.Errorf("%s, %q: %s", user.name, order, reply)
			}
		}
	}
}

package setting

import "testing"

func TestExpectedMembersIsANumberOrAFile(t *testing.T) {
	for value, valid := range map[string]bool{
		"": true, "0": true, "3": true, "1000": true, "file:members": true,
		"1001": false, "-1": false, "3.5": false, "three": false, "file:": false, "/etc/members": false,
	} {
		if _, err := expectedMembers(new(string)).set(value); (err == nil) != valid {
			t.Errorf("%q: %v", value, err)
		}
	}
}

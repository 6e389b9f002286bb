package rank

import (
	"strings"
	"testing"
)

func TestLongTitlesSplitRowsIntoSmallFamilies(t *testing.T) {
	const prefix = ":1:views.decorators.cache.cache_page..GET."

	var p Prefixes
	familyOf := func(rest string) Family {
		family, _ := p.FamilyOf([]byte(prefix+rest), 1000, 0)
		return family
	}

	short := familyOf("red-coat")
	for words := range 20 {
		if title := strings.Repeat("warm-", words) + "coat"; familyOf(title) != short {
			t.Errorf("%s has a family of its own", title)
		}
	}
	if familyOf(strings.Repeat("f3", 20)) == short {
		t.Error("a long ID is taken for a title")
	}
}

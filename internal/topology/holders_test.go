package topology

import (
	"fmt"
	"testing"
)

func TestNoOwnerIsFirstOrLastMentionedAsACopy(t *testing.T) {
	got := fmt.Sprint(FrameByOwners([]HeldRange{{0, 0, []int{0, 1}}, {1, 9, []int{1, 0}}, {10, 19, []int{0, 1}}}))
	if want := "[{0 0 [0]} {1 1 [1]} {3 9 [1 0]} {11 19 [0 1]} {2 2 [1]} {10 10 [0]}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

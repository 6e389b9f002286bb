package protect_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// slowDown loads keys of some formats, first quickly and then slowly.
func (c cluster) slowDown(formats ...string) {
	for i := range 20 {
		c.crowd(1, fmt.Sprintf(formats[i%len(formats)], i), 100*ms, 0)
	}
	for i := range 20 {
		c.crowd(1, fmt.Sprintf(formats[i%len(formats)], 100+i), time.Second, 0)
	}
}

func TestRisingLoadTimesOfferedGraceForAWholeApplication(t *testing.T) {
	simulate(t, "", func(t *testing.T, c cluster) {
		c.slowDown("shop:1:page:%d")
		equal(t, c.findings(), "[warning slow-loads]")
		equal(t, c.report().Prefixes[0].Slowdown.Offer, "")
	})
}

func TestAnApplicationWithManyTablesGotOneRule(t *testing.T) {
	const want = "shop:g:* shop:h:* shop:i:* shop:j:* shop:k:* shop:l:* shop:m:* shop:n:*"

	simulate(t, "", func(t *testing.T, c cluster) {
		for table := range strings.FieldsSeq(want) {
			c.crowd(4, strings.Replace(table, "*", "1", 1), 50*ms, 0)
			c.crowd(4, strings.Replace(table, "*", "2", 1), 50*ms, 0)
		}
		equal(t, c.offered(), want)
	})
}

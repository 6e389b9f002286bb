package protect_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// slowDown loads keys of some formats, first quickly and then slowly.
func (c cluster) slowDown(formats ...string) {
	for i := range 6 {
		c.crowd(1, fmt.Sprintf(formats[i%len(formats)], i), 100*ms, 0)
	}

	pass(20 * time.Second)
	for i := range 6 {
		c.crowd(1, fmt.Sprintf(formats[i%len(formats)], 100+i), time.Second, 0)
	}
}

func TestRisingLoadTimesOfferedGraceForAWholeApplication(t *testing.T) {
	const options = " collapse=500ms grace=10m when=outage"
	const token = "0123456789abcdef%d"

	for name, test := range map[string]struct{ rule, keys, want string }{
		"rows":           {"", "shop:1:page:%d", "shop:1:page:*" + options},
		"Django's pages": {"", ":1:views.decorators.cache." + token, ":1:views.decorators.cache.*" + options},
		"tokens":         {"", "shop:" + token, ""},
		"codes":          {"", "shop:otp:%d", ""},
		"tenants":        {"", "shop:%d:page shop:%d:verify", ""},
		"exempt":         {"shop:1:page:* off", "shop:1:page:%d", ""},
		"with grace":     {"page:*" + options, "page:%d", ""},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, test.rule, func(t *testing.T, c cluster) {
				c.slowDown(strings.Fields(test.keys)...)
				equal(t, c.findings(), "[warning slow-loads]")

				var offers string
				for _, row := range c.report().Prefixes {
					offers += row.Slowdown.Offer + row.Advice
				}
				equal(t, offers, test.want)
			})
		})
	}
}

func TestAnApplicationWithManyTablesGotOneRule(t *testing.T) {
	const want = "shop:g_* shop:h_* shop:i_* shop:j_* shop:k_* shop:l_* shop:m_* shop:n_*"

	simulate(t, "", func(t *testing.T, c cluster) {
		for table := range strings.FieldsSeq(want) {
			c.crowd(4, strings.Replace(table, "*", "1", 1), 50*ms, 0)
			c.crowd(4, strings.Replace(table, "*", "2", 1), 50*ms, 0)
		}
		equal(t, c.offered(), want)
	})
}

package simulator

import (
	"strings"
	"time"
)

// drawGrace revokes expired values while their slots are elsewhere, and reads them when all is back. It has
// one fault at a time, because the check of grace knows no excuses.
func (d *author) drawGrace() {
	d.say("cluster replicas=%d", d.IntN(2))
	d.say("machine a b c d dir=%s", yesNo(d.chance(50)))
	d.say("start a b c")

	linked := d.chance(30)
	if linked {
		d.say("start u")
		d.say("link add")
		d.say("wait 20s")
	}

	for range 1 + d.IntN(3) {
		d.say("wait settled")
		d.say("wait 11s") // the nodes forget the failed loads, which the deletes of stock would overtake
		d.say("stock east")
		d.say("starve east")
		d.say("declare east %s", pick(d, []string{"20s", "1h", "1h"}))

		d.say("revoke east lot=%d by=%s", 1+d.IntN(graceLots-1), pick(d, []string{"exists", "scan"}))
		d.say("starve east")

		d.revokeDuringChange(linked)
		d.say("wait settled")
		d.say("starve east")

		if d.chance(50) {
			d.say("declare east end")
			d.say("starve east")
		}
	}

	d.say("revoke east by=flush")
	d.say("starve east")
}

// revokeDuringChange begins and ends with the machines a, b and c running.
func (d *author) revokeDuringChange(linked bool) {
	names := pick(d, [][2]string{{"a", "b"}, {"b", "c"}, {"c", "a"}})
	entry := names[1]

	change := pick(d, [][2]string{
		{"start d", "term d; wait stopped"},
		{"start d", "kill d"},
		{"weigh NODE 3", "weigh NODE 1"},
		{"term NODE", "wait stopped; start NODE"},
		{"save NODE", "wait stopped; start NODE"},
		{"kill NODE", "start NODE"},
		{"freeze NODE 20s", "wait 20s"},
		{"cut NODE from all", "heal"},
	})
	if linked && d.chance(60) {
		entry = "u"
		change = pick(d, [][2]string{change, {"cut east from west", "heal"}})
		change[1] += "; wait settled; wait 30s" // for the backlog of the link
	}

	say := func(acts string) {
		for act := range strings.SplitSeq(acts, ";") {
			d.say("%s", strings.ReplaceAll(act, "NODE", names[0]))
		}
	}

	say(change[0])
	for range 3 {
		d.say("wait %v", d.around(15*time.Second))
		d.say("revoke %s lot=%d by=%s", entry, 1+d.IntN(graceLots-1), pick(d, []string{"del", "prefix"}))
	}
	say(change[1])
}

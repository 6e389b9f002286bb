package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// OutageTitle says who has declared an outage, and until when.
func OutageTitle(o controlapi.Outage) Words {
	return say("{0} has declared a database outage for {1} until {2}", "{0} 已宣告数据库故障，范围 {1}，持续至 {2}", o.User, o.Keys, o.Until())
}

// OfOutages returns one finding for all declared outages, or none.
func OfOutages(p *controlapi.Protection, connection string) []Finding {
	if len(p.Outages) == 0 {
		return nil
	}

	first := p.Outages[0]
	f := finding(Warning, first.SinceMS, OutageTitle(first))
	f.Rule = "outage"
	for _, o := range p.Outages[1:min(len(p.Outages), maxGraceKeys)] {
		f.detail(OutageTitle(o))
	}

	if i := slices.IndexFunc(p.Outages, func(o controlapi.Outage) bool { return len(o.Rules) == 0 }); i >= 0 {
		f.detail(say("No rule for {0} has grace, so the declaration does nothing.", "{0} 没有带 grace 的规则，因此该宣告不起作用。", p.Outages[i].Keys))
	}
	if sum, keys := servedUnder(p.Rules); keys != "" {
		f.detail(say("Readers of {0} get expired values. That helps unless they check an expiry inside the value.",
			"{0} 的读取方正在得到过期的值。若读取方自行检查值内的过期时间，则不会受益。", keys))
		f.detailServed(sum)
	}

	f.step(say("It ends by itself unless it is renewed. If the database is back, you can end it now.",
		"若不续期，宣告会自动结束。如果数据库已恢复，也可以立即结束。"), "ringcache protect outage --end --keys "+ShellWord(first.Keys)+" "+connection)

	return []Finding{*f}
}

func reaches(keys keypattern.Pattern, p controlapi.LoadedPrefix) bool {
	prefix, err := keypattern.Parse(p.Keys)
	return err == nil && keys.Overlaps(prefix)
}

// inOutage reports whether an outage is declared for some keys of a prefix.
func inOutage(outages []controlapi.Outage, p controlapi.LoadedPrefix) bool {
	return slices.ContainsFunc(outages, func(o controlapi.Outage) bool {
		keys, err := keypattern.Parse(o.Keys)
		return err == nil && reaches(keys, p)
	})
}

// awaitsOutage reports whether a declaration would help some keys of a prefix.
func awaitsOutage(rules []controlapi.ProtectRule, p controlapi.LoadedPrefix) bool {
	return slices.ContainsFunc(rules, func(row controlapi.ProtectRule) bool {
		r, err := protection.ParseRule(row.Rule)
		return err == nil && r.WhenOutage && (row.Rule == p.Rule || reaches(r.Pattern, p))
	})
}

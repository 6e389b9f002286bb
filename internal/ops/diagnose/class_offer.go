package diagnose

import "github.com/ringcache/ringcache/internal/protocol/controlapi"

// ofClassOffers are only hints, because it is a guess that these keys matter more than others.
func ofClassOffers(offers []controlapi.ClassOffer, connection string) (found []Finding) {
	for _, o := range offers {
		f := finding(Info, 0, say("Keys of {0} look like sessions, and lack replicas", "{0} 的键看起来是会话，但缺少副本", o.Keys))
		if o.Evicted > 0 {
			f.Title = say("Keys of {0} are asked for soon after their eviction", "{0} 的键在被淘汰后不久又被请求", o.Keys)
			f.detail(say("A sample of recent misses has {0} of them that were evicted less than a minute before.",
				"在最近未命中的抽样中，有 {0} 个这样的键是在此前一分钟内被淘汰的。", number(o.Evicted)))
		}
		if o.Uncopied > 0 {
			f.detail(say("In a sample, {0} of them have no replica. A class keeps its replicas if after-crash is keep.",
				"抽样中有 {0} 没有副本。after-crash 为 keep 时，键类别会保留其副本。", percent(o.Uncopied)))
		}

		// Of a hint, top and the console show only the title.
		f.Title.EN += ": `ringcache protect` offers a class"
		f.Title.ZH += "：`ringcache protect` 会给出对应的键类别"

		f.step(say("If they must stay, give them a class. Classes without a quota share one, so check `ringcache classes` first.",
			"如果这些键必须保留，请为其设置键类别。未指定配额的类别共用一份配额，请先查看 `ringcache classes`。"),
			"ringcache classes set "+ShellWord(o.Class)+" "+connection)
		f.Rule = "class-offer"
		found = append(found, *f)
	}

	return found
}

package diagnose

import "github.com/ringcache/ringcache/internal/protocol/event"

// hotUnrelieved finds a hot key that nobody has allowed clients to keep. Its answers are right, and it lasts
// until somebody decides, so it is no incident.
func hotUnrelieved(s *draft, m *member) *Finding {
	e := s.find(event.HotKeyUnrelieved, m.ID, s.AtMS-event.UnrelievedEveryMS-10*second, s.AtMS)
	if e == nil {
		return nil
	}

	// The rule for all keys would also cover those that are read under a lock, so it is never offered.
	keys := e.Arg(2)
	if keys == "*" {
		keys = "KEY"
	}

	return finding(Info, 0, say("has a hot key that no client keeps in memory", "有一个热点键未被任何客户端缓存在内存中")).
		because("no_consent", say(
			"A key in slot {0} gets {1} reads a second at its owner. Clients keep it only if a rule or their program allows answers that are up to a second old.",
			"槽 {0} 中的一个键每秒有 {1} 次读取到达其所属节点。只有规则或程序允许最多一秒前的旧值时，客户端才会缓存它。", e.Arg(0), e.Arg(1))).
		step(say("See which key it is.", "查看是哪个键。"), s.ringcache("hotkeys")).
		step(say("Either allow that by a rule, for all Go programs. It must match no key that is read under a lock.",
			"可以用规则为所有 Go 程序开启。规则不得匹配在持锁期间读取的键。"), s.ringcache("hotkeys rule set "+ShellWord(keys+" auto"))).
		step(say("Or allow it in the program: set client.Options.Near to client.NearHot, or to NearPlain for plain reads. Other clients need a proxy with near-cache.",
			"也可以在程序中开启：将 client.Options.Near 设为 client.NearHot（普通读取用 NearPlain）。其他客户端需要使用开启 near-cache 的代理。"), "")
}

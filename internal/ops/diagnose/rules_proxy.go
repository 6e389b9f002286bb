package diagnose

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// manyFailed is from how many requests a minute somebody should look. One slow command can fail a few.
const manyFailed = 10

// proxyFailed adds up what proxies have reported lately.
func proxyFailed(s *draft) *Finding {
	var failed int64
	var first, last *sighting
	for _, e := range s.events {
		if e.Code == event.ProxyFailed && e.AtMS > s.AtMS-recentFor && e.AtMS <= s.AtMS {
			failed += firstNumber(e.Arg(0))
			first = cmp.Or(first, e)
			last = e
		}
	}
	if first == nil {
		return nil
	}

	f := finding(Info, first.AtMS, say("Requests that proxies failed in the last minute: {0}", "最近一分钟代理有 {0} 个请求失败", number(failed)))

	// These reports outlast their cause, and must not raise a second alert for it.
	explained := slices.ContainsFunc(s.found, func(other Finding) bool { return other.Acute() || other.Rule == "returned" })
	if failed >= manyFailed && !explained {
		f.Level = Warning
	}

	if lastError := last.Arg(2); lastError != "" {
		return f.detail(say("The latest report is from {0}, whose last error was: {1}", "最近一次报告来自 {0}，其最后一个错误是：{1}", last.Arg(1), lastError)).
			step(say("Check the node that the error names. After a timeout, also check the network to it, and the proxy's timeout.",
				"请检查错误中提到的节点。若是超时，还应检查通往它的网络以及代理的 timeout。"), s.ringcache("cluster events"))
	}

	// Proxies up to release 0.2.0 do not tell the error.
	return f.detail(say("The latest report is from {0}. Its clients' errors say why.", "最近一次报告来自 {0}，原因见其客户端收到的错误。", last.Arg(1))).
		step(say("If no node was away, check the network between proxies and nodes, and the proxy's timeout.",
			"若没有节点中断，请检查代理与节点之间的网络以及代理的 timeout。"), s.ringcache("cluster events"))
}

// proxyClientLimit finds proxies that refuse connections. Their connected clients are served well, so nothing else shows it.
func proxyClientLimit(s *draft) *Finding {
	var refused int64
	var first, last *sighting
	for _, e := range s.events {
		if e.Code == event.ProxyRejected && e.AtMS > s.AtMS-recentFor && e.AtMS <= s.AtMS {
			refused += firstNumber(e.Arg(0))
			first = cmp.Or(first, e)
			last = e
		}
	}
	if first == nil {
		return nil
	}

	return finding(Warning, first.AtMS, say("Connections that proxies refused in the last minute: {0}", "最近一分钟代理拒绝了 {0} 个连接", number(refused))).
		detail(say("The latest report is from {0}, whose log says why. Usually max-clients is reached.",
			"最近一次报告来自 {0}，原因见其日志。通常是连接数已达 max-clients。", last.Arg(1))).
		step(say("If an application leaks connections, give the proxy an idle-timeout, at once by CONFIG SET timeout on an open connection. Otherwise raise its max-clients.",
			"如果应用泄漏连接，请为代理设置 idle-timeout（可在已有连接上用 CONFIG SET timeout 立即生效）；否则请调高其 max-clients。"), "")
}

package diagnose

import (
	"cmp"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

const certificateRule = "proxy_certificate"

// proxyCertificate finds a node whose TLS certificate proxies reject. Nodes do not compare each other's
// names, so to them it is well.
func proxyCertificate(s *draft) *Finding {
	var first, last *sighting
	for _, e := range s.events {
		if e.Code == event.ProxyCert && e.AtMS > s.AtMS-recentFor && e.AtMS <= s.AtMS {
			first = cmp.Or(first, e)
			last = e
		}
	}
	if first == nil {
		return nil
	}

	proxy := last.Arg(1)
	node := last.Arg(2)
	reason := last.Arg(3)

	return finding(Warning, first.AtMS, say("Proxies reject the TLS certificate of {0}", "代理拒绝了 {0} 的 TLS 证书", node)).
		detail(say("Requests for its keys fail. The proxy {0} reports: {1}", "访问其键的请求会失败。代理 {0} 报告：{1}", proxy, reason)).
		step(say("Give the node a certificate that is valid for its address, from the authority in upstream-tls-ca. It needs no restart.",
			"请为该节点换上对其地址有效、且由 upstream-tls-ca 中的 CA 签发的证书，无需重启。"), "").
		step(say("If the certificates of all nodes share a name, set upstream-tls-name to that on the proxies instead.",
			"若所有节点的证书都含有同一个名称，也可在代理上将 upstream-tls-name 设为该名称。"), "")
}

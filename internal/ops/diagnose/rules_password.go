package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// Members prove the cluster secret to each other, so one with another password, or one that has lost its own, seems well to them.

// The rules about passwords.
const (
	RefusedPasswordRule = "password_refused"
	NoPasswordRule      = "no_password"
)

// The values of Status.Login: whether a client must log in.
const (
	LoginNeeded = "needed"
	LoginOpen   = "open"
)

// refusedPassword finds the members that have lately refused the password of a proxy.
func refusedPassword(s *draft) *Finding {
	var first *sighting
	var refusing []*member
	reports := map[*member][]*sighting{}

	for _, e := range s.events {
		if (e.Code != event.ProxyPassword) || (e.AtMS <= s.AtMS-recentFor) || (e.AtMS > s.AtMS) {
			continue
		}

		// A member that has left or restarted since may have been mended.
		i := slices.IndexFunc(s.all, func(m *member) bool { return m.present && (m.Addr == e.Arg(2)) && (m.startedMS() <= e.AtMS) })
		if i < 0 {
			continue
		}

		m := s.all[i]
		if reports[m] == nil {
			refusing = append(refusing, m)
		}
		reports[m] = append(reports[m], e)
		first = cmp.Or(first, e)
	}
	if first == nil {
		return nil
	}

	// The odd member's own proxy reports all the others, but more proxies report the odd member.
	odd := slices.MaxFunc(refusing, func(a, b *member) int { return len(reports[a]) - len(reports[b]) })
	last := reports[odd][len(reports[odd])-1]

	f := finding(Critical, first.AtMS, say("{0} refuses the password of a proxy", "{0} 拒绝了代理的密码", odd.Addr)).
		detail(say("Requests for its keys fail. The proxy {0} reports: {1}", "访问其键的请求会失败。代理 {0} 报告：{1}", last.Arg(1), last.Arg(3)))
	f.Node = odd.ID
	f.Addr = odd.Addr
	f.Addrs = []string{odd.Addr}

	for _, m := range refusing {
		if m != odd {
			f.Addrs = append(f.Addrs, m.Addr)
		}
	}
	if others := f.Addrs[1:]; len(others) > 0 {
		f.detail(say("Others refuse a proxy too, such as {0}.", "其他节点也拒绝了某个代理，例如 {0}。", strings.Join(others[:min(len(others), maxProblems)], ", ")))
	}

	return f.step(say("See which members differ in the password.", "查看哪些节点的密码不一致。"), s.ringcache("cluster status")).
		step(say("Give all nodes and proxies the same one. To change it, first make both valid everywhere: see docs/operate/security.md.",
			"请为所有节点和代理设置相同的密码。如需更换，先让新旧密码在各处同时有效：见 docs/operate/security.md。"), "")
}

// noPassword finds a member that admits anybody to a cluster whose other members ask for a password.
func noPassword(s *draft, m *member) *Finding {
	if (m.status.Login != LoginOpen) || !slices.ContainsFunc(s.live, func(o *member) bool { return o.status.Login == LoginNeeded }) {
		return nil
	}

	return finding(Critical, m.startedMS(), say("has no password, unlike other members", "未设置密码，而其他节点已设置")).
		detail(say("Whoever reaches it can read and change its keys, and give orders to the cluster.", "任何能访问它的人都可以读写它的键，并向集群下达命令。")).
		step(say("Restart {0} with the password of the others.", "请使用其他节点的密码重启 {0}。", m.Addr), "")
}

// startedMS returns when the member's process began, by this node's clock; 0 if it does not tell.
func (m *member) startedMS() int64 {
	if m.status.StartedMS == 0 {
		return 0
	}

	return m.status.StartedMS - m.clock.Offset
}

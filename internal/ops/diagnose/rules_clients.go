package diagnose

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// redirected finds a client that does not reload its slot table. That lasts until the application
// is changed, so it is no incident.
func redirected(s *draft, m *member) *Finding {
	e := s.find(event.Redirected, m.ID, s.AtMS-event.RedirectedEveryMS-minute, s.AtMS)
	if e == nil {
		return nil
	}

	return finding(Info, 0, say("keeps redirecting a client that does not follow the cluster", "持续重定向一个未跟随集群变化的客户端")).
		because("old_slot_table", say(
			"The connection from {0} (library: {1}) got MOVED for over a minute in which no slot moved, as reported {2} ago. Such requests fail, or take two trips.",
			"来自 {0} 的连接（客户端库：{1}）在槽未迁移的情况下持续一分钟以上收到 MOVED（{2}前报告）。这些请求会失败，或多一次往返。",
			e.Arg(0), e.Arg(1), duration(s.AtMS-e.AtMS))).
		step(clientSetting(e.Arg(1)), "").
		step(say("Find the application. If it cannot be changed, connect it to a proxy (proxy-addr).", "找到该应用。若无法修改，可让它连接代理（proxy-addr）。"), m.redisCLI("CLIENT LIST"))
}

// clientSetting says what makes a library follow the cluster. The name is that of CLIENT SETINFO.
func clientSetting(library string) Words {
	lettuce := say(
		"In Lettuce 6, set enableAllAdaptiveRefreshTriggers() (Spring Boot: spring.data.redis.lettuce.cluster.refresh.adaptive=true) and validateClusterNodeMembership(false).",
		"Lettuce 6 请设置 enableAllAdaptiveRefreshTriggers()（Spring Boot：spring.data.redis.lettuce.cluster.refresh.adaptive=true）和 validateClusterNodeMembership(false)。")
	replace := func(single, cluster string) Words {
		return say("Connect with {1} instead of {0}.", "请改用 {1} 连接，而不是 {0}。", single, cluster)
	}

	name, _, _ := strings.Cut(strings.ToLower(library), "(") // frameworks add their name in brackets
	switch name {
	case "lettuce":
		return lettuce
	case "redis-py":
		return say("Connect with RedisCluster, and leave reinitialize_steps above 0.", "请使用 RedisCluster 连接，并保持 reinitialize_steps 大于 0。")
	case "go-redis":
		return replace("redis.NewClient", "redis.NewClusterClient")
	case "ioredis":
		return replace("new Redis", "new Redis.Cluster")
	case "node-redis":
		return replace("createClient", "createCluster")
	case "jedis":
		return replace("JedisPool", "JedisCluster")
	}

	return say("Turn on the client's cluster mode and its topology refresh. In phpredis, use RedisCluster. {0}",
		"请开启客户端的集群模式和拓扑刷新。phpredis 请使用 RedisCluster。{0}", lettuce)
}

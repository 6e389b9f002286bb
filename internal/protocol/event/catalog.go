package event

// Code names what happened. The part before the dot is the event's kind. Codes and the order
// of their arguments never change.
type Code string

// The codes. The catalog shows their arguments.
const (
	Joined        Code = "member.joined"
	Left          Code = "member.left"
	Dead          Code = "member.dead"
	Restarted     Code = "member.restarted"
	Health        Code = "health.changed"
	State         Code = "state.changed"
	View          Code = "view.changed"
	WeightOrdered Code = "weight.ordered"
	WeightBegan   Code = "weight.began"
	WeightReached Code = "weight.reached"
	WeightChanged Code = "weight.changed"
	WeightTooHigh Code = "weight.too_high"
	Opening       Code = "change.opening"
	Opened        Code = "change.opened"
	Releasing     Code = "change.releasing"
	Released      Code = "change.released"
	Importing     Code = "change.importing"
	Imported      Code = "change.imported"
	Exporting     Code = "change.exporting"
	Exported      Code = "change.exported"
	Drain         Code = "drain.ordered"
	Loss          Code = "loss.reported"
	Dropped       Code = "dropped.entries"
	Inherited     Code = "takeover.counted"
	Migrate       Code = "migrate.set"
	Stopping      Code = "stop.began"
	Shutdown      Code = "stop.ordered"
	Restart       Code = "stop.restart"
	Trusted       Code = "stop.trusted"
	StopCancelled Code = "stop.cancelled"
	Pinned        Code = "pins.set"
	Unpinned      Code = "pins.removed"
	Grouped       Code = "pins.grouped"
	PinsLearned   Code = "pins.learned"
	LinkAdded     Code = "link.added"
	LinkRecalled  Code = "link.recalled"
	LinkRemoved   Code = "link.removed"
	LinkPaused    Code = "link.paused"
	LinkResumed   Code = "link.resumed"
	LinkDown      Code = "link.down"
	LinkUp        Code = "link.up"
	LinkOverflow  Code = "link.overflow"
	LinkAged      Code = "link.aged"
	Note          Code = "note.added"
	Configured    Code = "config.set"
	Flushed       Code = "flush.ordered"
	Purged        Code = "prefix.deleted"
	MemoryFull    Code = "memory.full"
	MachineLow    Code = "memory.machine_low"
	SparedUnread  Code = "memory.spared_unread"
	LoginsFailed  Code = "login.failed"
	Login         Code = "login.console"
	ValueRefused  Code = "refused.value"
	Unsupported   Code = "refused.command"
	ProxyFailed   Code = "proxy.failed"
	ProxyRejected Code = "proxy.rejected"
	ProxyCert     Code = "proxy.certificate"
	ProxyPassword Code = "proxy.password"
	Redirected    Code = "client.redirected"
	Denied        Code = "client.denied"
	HeavyClients  Code = "client.heavy"
	Throttled     Code = "cpu.throttled"
	HotKey        Code = "hotkey.found"
	HotKeyLevel   Code = "hotkey.level"
	HotKeyRules   Code = "hotkey.rules"
	ProtectRules  Code = "protect.rules"
	CompressRules Code = "compress.rules"
	KeyClasses    Code = "classes.changed"

	HotKeyUnrelieved Code = "hotkey.unrelieved"

	OutageDeclared Code = "outage.declared"
	OutageEnded    Code = "outage.ended"

	// These are about a member that has gone.
	Forgotten Code = "absence.forgotten"
	Unlisted  Code = "absence.unlisted"
	Listed    Code = "absence.listed"
)

// The reasons of Unsupported, which has the command, the reason and the client as its arguments.
const (
	ReasonOmitted   = "unsupported"
	ReasonCrossSlot = "cross-slot"
	ReasonProxy     = "not-proxied"
	ReasonTooLarge  = "too-large"
)

// RedirectedEveryMS is how often a node repeats Redirected while it holds.
const RedirectedEveryMS = 5 * 60_000

// StrainEveryMS is the same for Throttled and HeavyClients.
const StrainEveryMS = 60_000

// UnrelievedEveryMS is the same for HotKeyUnrelieved.
const UnrelievedEveryMS = 2 * 60_000

// SparedUnreadEveryMS is the same for SparedUnread.
const SparedUnreadEveryMS = 10 * 60_000

const (
	shared = 1 << iota
	detail
	hasTerms // its arguments are translated
)

// Shared reports whether every member records the event, so that a few need be asked for it.
func (c Code) Shared() bool { return catalog[c].flags&shared != 0 }

// Detail reports whether the event is a small step of a change. History leaves those out.
func (c Code) Detail() bool { return catalog[c].flags&detail != 0 }

var catalog = map[Code]struct {
	flags  int
	en, zh string
}{
	Joined:        {shared | hasTerms, "is a member now, {0}", "已加入集群，{0}"},
	Left:          {shared, "has left", "已离开集群"},
	Dead:          {shared, "is out: taken for dead", "已下线：被判定为故障"},
	Restarted:     {shared, "has restarted", "已重启"},
	Health:        {shared | hasTerms, "{0}, was {1}", "{0}，此前为{1}"},
	State:         {shared | hasTerms, "{0}, was {1}", "{0}，此前为{1}"},
	View:          {shared | detail, "view {0}: {1} slots change their owner, {2} members", "视图 {0}：{1} 个槽更换归属，共 {2} 个成员"},
	WeightOrdered: {0, "is asked to take weight {0}", "收到指令：权重改为 {0}"},
	WeightBegan:   {shared, "weight {0}, was {1}: in steps", "权重由 {1} 逐步调整为 {0}"},
	WeightReached: {shared, "weight {0} in all slots", "权重 {0} 已在所有槽生效"},
	WeightChanged: {shared, "weight {0}, was {1}", "权重由 {1} 改为 {0}"},
	WeightTooHigh: {0, "{0} has too little memory for weight {1}", "{0} 的内存不足以承担权重 {1}"},
	Opening:       {detail, "{0} slots are to be served here and wait for the agreement of all members", "{0} 个槽将由本节点服务，等待所有成员同意"},
	Opened:        {detail, "{0} slots are served here, after {1}", "{0} 个槽已由本节点服务，用时 {1}"},
	Releasing:     {detail, "{0} slots go to other nodes and are served here until these ask", "{0} 个槽将交给其他节点，接管前仍由本节点服务"},
	Released:      {detail, "{0} slots have gone to other nodes, after {1}", "{0} 个槽已交给其他节点，用时 {1}"},
	Importing:     {detail, "the content of {0} slots is taken over from it", "正在从该节点接收 {0} 个槽的数据"},
	Imported:      {detail, "the content of {0} slots was taken over from it: {1} keys, {2} bytes, after {3}", "已从该节点接收 {0} 个槽的数据：{1} 个键，{2} 字节，用时 {3}"},
	Exporting:     {detail, "the content of {0} slots is handed over to it", "正在向该节点移交 {0} 个槽的数据"},
	Exported:      {detail, "the content of {0} slots was handed over to it: {1} keys, {2} bytes, after {3}", "已向该节点移交 {0} 个槽的数据：{1} 个键，{2} 字节，用时 {3}"},
	Drain:         {0, "is asked to hand everything over and leave", "收到指令：移交全部数据并离开集群"},
	Loss:          {shared, "{0}", "离开时未能移交全部数据：{0}"},
	Dropped:       {0, "dropped {0} entries ({1}): {2}", "丢弃了 {0} 个条目（{1}）：{2}"},
	Inherited:     {0, "{1} slots of a process that is gone were taken over with {0} keys", "已接管失联进程的 {1} 个槽，其中有 {0} 个键"},
	Migrate:       {shared | hasTerms, "{0}", "迁移设置：{0}"},
	Stopping:      {shared, "the cluster is about to stop: writes are refused", "集群即将停止：拒绝写入"},
	Shutdown:      {0, "is asked to shut down", "收到指令：关闭"},
	Restart:       {shared, "is asked to restart in place", "收到指令：原地重启"},
	Trusted:       {shared, "the saved entries of {0} slots are served without being verified", "{0} 个槽中已保存的条目未经验证即恢复提供"},
	StopCancelled: {shared, "the stop of the cluster is called off: writes are accepted again", "集群停止已取消：恢复写入"},
	Pinned:        {0, "slots {0}-{1} are pinned to it", "槽 {0}-{1} 已固定到该节点"},
	Unpinned:      {0, "{0} slots are not pinned any more", "{0} 个槽已取消固定"},
	Grouped:       {0, "group {0}: {1} slots are pinned to {2} nodes", "分组 {0}：{1} 个槽已固定到 {2} 个节点"},
	PinsLearned:   {detail, "pins came from another member: {0} slots are pinned", "从其他成员同步了固定规则：共 {0} 个槽"},
	LinkAdded:     {0, "the link {0} leads to {1}", "集群链路 {0} 已指向 {1}"},
	LinkRecalled:  {0, "the link {0} to {1} is back: this cluster had forgotten it, and the twin had kept it", "集群链路 {0}（指向 {1}）已恢复：本集群曾丢失其配置，由对端找回"},
	LinkRemoved:   {0, "the link {0} is removed", "集群链路 {0} 已移除"},
	LinkPaused:    {0, "the link {0} is paused: drops travel, values do not", "集群链路 {0} 已暂停：只同步删除，不同步值"},
	LinkResumed:   {0, "the link {0} carries values again", "集群链路 {0} 已恢复同步值"},
	LinkDown:      {0, "the link {0} is down: {1}", "集群链路 {0} 已中断：{1}"},
	LinkUp:        {0, "the link {0} has caught up", "集群链路 {0} 已恢复并追平"},
	LinkOverflow:  {0, "the backlog of link {0} had no room for {1} changes: the twin will age their slots", "集群链路 {0} 的积压已满，{1} 次变更未能记录：对端将老化相应的槽"},
	LinkAged:      {0, "{1} slots are aged: the twin {0} was flushed or lost track of its changes", "{1} 个槽开始老化：对端 {0} 已被清空或丢失了变更记录"},
	Note:          {0, "{0}", "{0}"},
	Configured:    {0, "{0} is set to {1}", "{0} 已设为 {1}"},
	Flushed:       {0, "all keys were deleted by {0}", "所有键已被 {0} 清空"},
	Purged:        {0, "{0} keys were deleted by prefix", "已按前缀删除 {0} 个键"},
	MemoryFull:    {0, "is full and begins to evict", "内存已满，开始淘汰"},
	MachineLow:    {0, "its machine is short of memory: {0} MiB free", "所在机器内存不足：剩余 {0} MiB"},
	SparedUnread:  {0, "unread collections take {0}% of the memory, and {1}% of the reads miss evicted keys; spared-collections is {2}%", "未被读取的集合占用 {0}% 的内存，{1}% 的读请求因键被淘汰而未命中；spared-collections 为 {2}%"},
	LoginsFailed:  {0, "failed logins: {0}", "登录失败 {0} 次"},
	Login:         {0, "{0} logged in to the console from {1}", "{0} 从 {1} 登录了控制台"},
	ValueRefused:  {0, "refused a value of {1} bytes in slot {0} from {2}", "拒绝了来自 {2} 的大值：槽 {0}，{1} 字节"},
	Unsupported:   {hasTerms, "{0} from {2} was refused: {1}", "来自 {2} 的 {0} 被拒绝：{1}"},
	ProxyRejected: {0, "the proxy {1} has refused {0} connections", "代理 {1} 拒绝了 {0} 个连接"},
	ProxyFailed:   {0, "the proxy {1} failed {0} requests", "代理 {1} 有 {0} 个请求失败"},
	ProxyPassword: {0, "{2} refused the password of the proxy {1} in {0} logins: {3}", "{2} 在 {0} 次登录中拒绝了代理 {1} 的密码：{3}"},
	ProxyCert:     {0, "the proxy {1} rejected the TLS certificate of {2} in {0} handshakes: {3}", "代理 {1} 在 {0} 次握手中拒绝了 {2} 的 TLS 证书：{3}"},
	Redirected:    {0, "the client {0} (library: {1}) keeps getting MOVED", "客户端 {0}（客户端库：{1}）持续收到 MOVED"},
	Denied:        {0, "protected mode refused the client {0}", "保护模式拒绝了客户端 {0}"},
	HeavyClients:  {0, "is short of CPU; its heaviest clients (share of commands, connections): {0}", "CPU 不足；负载最高的客户端（命令占比，连接数）：{0}"},
	Throttled:     {0, "uses up its CPU limit of {0} millicores", "{0} 毫核的 CPU 限额已用尽"},
	HotKeyLevel:   {0, "a hot key of slot {0} is set to level {1}", "槽 {0} 的热点键已设为级别 {1}"},
	HotKeyRules:   {0, "rules for hot keys changed: {0}", "已修改 {0} 条热点键规则"},
	ProtectRules:  {0, "a rule that protects the database was changed", "已修改一条数据库保护规则"},
	CompressRules: {0, "a rule of compression was changed", "已修改一条压缩规则"},
	KeyClasses:    {0, "the key class {0} was changed", "已修改键类别 {0}"},
	HotKey:        {0, "a key of slot {0} is hot: {1} requests a second", "槽 {0} 出现热点键：每秒 {1} 次请求"},

	HotKeyUnrelieved: {0, "no client keeps a hot key of slot {0} ({2}) in memory: {1} reads a second", "槽 {0} 的热点键（{2}）未被客户端缓存：每秒 {1} 次读取"},

	OutageDeclared: {0, "an outage of the database was declared for {0}", "已声明数据库故障，时长 {0}"},
	OutageEnded:    {0, "a declared outage of the database was ended", "已结束声明的数据库故障"},

	Forgotten: {shared, "is gone for good", "已被永久移除"},
	Unlisted:  {shared, "is no longer expected: discovery lists neither it nor a successor", "不再被等待：服务发现中既没有它，也没有它的接替者"},
	Listed:    {shared, "is expected again: discovery lists it or a successor", "重新被等待：服务发现中出现了它或它的接替者"},
}

var terms = map[string]string{
	"joining": "加入中", "warming": "预热中", "active": "服务中", "draining": "迁出中", "left": "已退出",
	"alive": "正常", "degraded": "降级", "suspect": "疑似故障", "dead": "故障",
	ReasonOmitted: "不支持该命令", ReasonCrossSlot: "键位于不同的槽", ReasonProxy: "代理不支持", ReasonTooLarge: "值过大",
	"pause": "暂停", "resume": "继续", "(hidden)": "（已隐藏）",
}

// The page is written in English. This has its Chinese, and translates it if the reader wants that.
const chinese = {
  'shortlink · a ring-cache demo': 'shortlink · ring-cache 演示',
  'a ring-cache demo': 'ring-cache 演示',
  'Four instances, one SQLite database. Break things and see what reaches it.': '四个服务实例，一个 SQLite 数据库。制造故障，看看有多少请求落到数据库。',
  'Address to shorten': '要缩短的网址',
  'Shorten': '缩短',
  'Live figures': '实时数据',
  'Database queries/s': '数据库查询/秒',
  'Hit ratio': '命中率',
  'Latency, p99': '延迟（p99）',
  'Failed requests/s': '失败的请求/秒',
  'last minute': '最近一分钟',
  'for {0} requests/s': '每秒 {0} 个请求',
  '{0} hits/s': '每秒命中 {0} 次',
  'median {0} ms': '中位数 {0} ms',
  '{0} refused/s (dashed)': '每秒拒绝 {0} 个（虚线）',
  'Each button leaves a marker on the curves.': '每按一个按钮，曲线上都会留下标记。',
  '{0}, {1} s ago': '{0}，{1} 秒前',
  'Cache nodes': '缓存节点',
  'Cache cut off': '缓存已断开',
  '{0} keys': '{0} 个键',
  'silent': '无响应',
  'Add a node': '添加节点',
  'Restart a node': '重启节点',
  'Kill a node': '强杀节点',
  'Open the console': '打开控制台',
  'A node that joins or restarts keeps its keys, and a killed one has replicas, so the database feels nothing.': '节点加入或重启时，键不会丢失；被强杀的节点有副本接替，因此数据库不受影响。',
  'Make one link hot': '让一个链接变热',
  'One link gets 5,000 visits a second. Its owner notices and tells the instances, which then answer from their own memory.': '一个链接每秒被访问 5,000 次。它所在的节点发现后通知各实例，实例随即改用自己的内存响应。',
  "Reads/s at the link's owner": '链接所在节点的读取/秒',
  '(dashed: visits/s)': '（虚线：访问/秒）',
  '{0} at the peak, then {1} for {2} visits/s': '峰值 {0}，随后每秒 {2} 次访问只有 {1} 次读取',
  ' (level {0})': '（级别 {0}）',
  'not run yet': '尚未运行',
  'Press a button, turn its protection off, and press it again. Every query is slowed by 20 ms, as if the database were remote.': '先按一次按钮，关掉对应的保护，再按一次。每次查询都被放慢 20 ms，以模拟远程数据库。',
  'A refused request is told at once to try again, to spare the database. A failed one got an error.': '“拒绝”是为了保护数据库而立即要求稍后重试，“失败”则是请求出错。',
  'Experiments': '实验',
  'Protection': '保护',
  'Requests': '请求',
  'Queries': '查询',
  'Refused': '拒绝',
  'Failed': '失败',
  'on': '开',
  'off': '关',
  'Rush a plain Redis client': '冲击普通 Redis 客户端',
  '200 readers want a page that is not cached. Their code has no SDK: GET, then a query and SET after a miss.': '200 个读者同时请求一个未缓存的页面。他们的代码不用 SDK：先 GET，未命中就查询数据库再 SET。',
  'One rule in the cluster': '集群中的一条规则',
  'Stop the database': '停止数据库',
  'The database stops for two seconds, while a plain Redis client reads 40 pages that have expired.': '数据库停止两秒，其间普通 Redis 客户端读取 40 个已过期的页面。',
  'Serve expired pages': '返回过期的页面',
  'Make links go viral': '让链接爆红',
  '10 links that are not cached get 20 visitors each, all at once.': '10 个未缓存的链接，每个同时迎来 20 个访客。',
  'Load once for all instances': '所有实例只加载一次',
  'Ask for links that do not exist': '请求不存在的链接',
  'A bot asks for 10 links that nobody has created, 20 times each.': '机器人请求 10 个从未创建的链接，每个 20 次。',
  'Remember what is missing': '记住不存在的键',
  'Store a 3 MB value': '存入 3 MB 的值',
  'A file is stored and read 8 times. A node accepts 256 KiB per value.': '存入一个文件并读取 8 次。节点只接受不超过 256 KiB 的值。',
  'Split large values': '拆分大值',
  'Cut the cache off': '断开缓存',
  'Reconnect the cache': '重新连接缓存',
  'The cache is gone until you reconnect it. 200 recent visitors return.': '重新连接之前缓存一直不可用。200 个刚来过的访客再次访问。',
  'Answer from memory': '用内存中的值响应',
  'Ration queries': '限量查询',
  'Send a crawler': '放出爬虫',
  'It asks one instance for 1,000 links that are not cached, all at once.': '它向一个实例同时请求 1,000 个未缓存的链接。',
  'Limit queries on misses': '限制未命中时的查询',
  'Fail the database': '让数据库故障',
  'Every query fails for a moment, just after 50 links have expired.': '50 个链接刚刚过期，所有查询就短暂地失败。',
  'Serve expired links': '返回过期的链接',
  'The demo does not answer. Start it with “make demo”.': '演示程序没有响应。请用“make demo”启动。',
};

const zh = (new URLSearchParams(location.search).get('lang') ?? navigator.language).startsWith('zh');

// t returns a text in the reader's language, with values in place of {0}, {1} and so on.
export const t = (text, ...values) => (zh && chinese[text] || text).replace(/\{(\d)\}/g, (_, i) => values[i]);

if (zh) {
  document.documentElement.lang = 'zh';
  const texts = document.createTreeWalker(document.documentElement, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const node = texts.currentNode, text = node.data.trim();
    node.data = node.data.replace(text, () => t(text));
  }
  for (const e of document.querySelectorAll('[aria-label]')) e.ariaLabel = t(e.ariaLabel);
  Object.assign(document.querySelector('#language'), {href: '?lang=en', lang: 'en', textContent: 'English'});
}

package main

type language int

const (
	english language = iota
	chinese
)

var planned = []string{"in-place", "rolling", "drain", "join"}

var chineseTitles = []string{"ring-cache，副本占 25%", "ring-cache，50%", "Valkey，50%", "ring-cache，无副本", "Valkey，无副本"}

var headlineRows = []struct {
	title   [2]string // by language
	figure  figure
	periods []string
}{
	{[2]string{"**Database queries a second** in normal operation", "**每秒数据库查询数**：平时"}, meanLoads, []string{peaceBefore}},
	{[2]string{"worst 10 s of a rolling restart", "最差的 10 秒：滚动重启"}, peakLoads, []string{"rolling"}},
	{[2]string{"of a restart in place", "原地重启"}, peakLoads, []string{"in-place"}},
	{[2]string{"of a drain, to two machines", "缩容到两台机器"}, peakLoads, []string{"drain"}},
	{[2]string{"of the join after that", "随后加入一台"}, peakLoads, []string{"join"}},
	{[2]string{"of a killed process", "进程被强杀"}, peakLoads, []string{"kill"}},
	{[2]string{"of a machine that dies silently", "机器宕机且无响应"}, peakLoads, []string{"silent"}},
	{[2]string{"of a freeze of 20 s", "机器停顿 20 秒"}, peakLoads, []string{"freeze"}},
	{[2]string{"**Failed requests** in the rolling restart", "**失败的请求**：滚动重启"}, failed, []string{"rolling"}},
	{[2]string{"in the restart in place", "原地重启"}, failed, []string{"in-place"}},
	{[2]string{"in the kill", "进程被强杀"}, failed, []string{"kill"}},
	{[2]string{"in the silent death", "机器宕机且无响应"}, failed, []string{"silent"}},
	{[2]string{"**Keys kept** in the rolling restart, %", "**保留的键**，%：滚动重启"}, keysKept, []string{"rolling"}},
	{[2]string{"in the kill", "进程被强杀"}, keysKept, []string{"kill"}},
	{[2]string{"**Lost sessions**, of 6,000, in restarts, drain and join", "**丢失的登录会话**（共 6,000 个）：重启、缩容和加入"}, loginsLost, planned},
	{[2]string{"in the kill", "进程被强杀"}, loginsLost, []string{"kill"}},
	{[2]string{"**CPU** a request in normal operation, µs", "平时每个请求的 **CPU**，微秒"}, cpuEach, []string{peaceBefore}},
	{[2]string{"**Resident memory** in normal operation, MiB", "平时的**常驻内存**，MiB"}, resident, []string{peaceBefore}},
}

// headline is the README's table, from the study "full".
func (o outcome) headline(l language) string {
	titles := o.titles()
	if l == chinese {
		titles = chineseTitles
	}

	text := tableHead([]string{""}, titles)
	for _, row := range headlineRows {
		text += tableRow(append([]string{row.title[l]}, o.row(row.figure, row.periods...)...))
	}

	return text
}

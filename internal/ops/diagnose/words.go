package diagnose

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/history"
)

// say makes a text. A test reads its calls and checks that both languages use every argument.
func say(en, zh string, args ...any) Words { return Words{EN: en, ZH: zh}.With(args...) }

// labels name the series that have a curve.
var labels = [history.NumSeries]struct{ en, zh, unit string }{
	history.Commands:       {"Commands", "命令", "/s"},
	history.Hits:           {"Hits", "命中", "/s"},
	history.Misses:         {"Misses", "未命中", "/s"},
	history.Errors:         {"Errors", "错误", "/s"},
	history.Evicted:        {"Evictions", "淘汰", "/s"},
	history.Expired:        {"Expired keys", "过期的键", "/s"},
	history.Refused:        {"Refused values", "被拒绝的大值", "/s"},
	history.LoginsFailed:   {"Failed logins", "登录失败", "/s"},
	history.Rejected:       {"Rejected connections", "被拒绝的连接", "/s"},
	history.MovedKeys:      {"Moved keys", "迁入的键", "/s"},
	history.MovedBytes:     {"Moved bytes", "迁入的字节", "B/s"},
	history.Dropped:        {"Dropped keys", "丢弃的键", "/s"},
	history.P99:            {"p99 of commands", "命令 p99", "us"},
	history.BytesIn:        {"Traffic in", "入流量", "B/s"},
	history.BytesOut:       {"Traffic out", "出流量", "B/s"},
	history.CPU:            {"CPU time per second", "每秒 CPU 时间", "us"},
	history.Slowest:        {"Slowest command", "最慢的命令", "us"},
	history.Stall:          {"Longest stall", "最长停顿", "us"},
	history.RTT:            {"Round trip", "往返时延", "us"},
	history.Clients:        {"Clients", "客户端", ""},
	history.Slots:          {"Slots served", "服务中的槽", ""},
	history.Keys:           {"Keys", "键", ""},
	history.Memory:         {"Memory", "内存", "B"},
	history.MemoryLimit:    {"Memory limit", "内存上限", "B"},
	history.Resident:       {"Resident memory", "常驻内存", "B"},
	history.MachineFree:    {"Free memory of the machine", "机器可用内存", "B"},
	history.MachineMemory:  {"Memory of the machine", "机器内存", "B"},
	history.MemoryPressure: {"Memory pressure", "内存压力", "%"},
	history.CPUPressure:    {"CPU pressure", "CPU 压力", "%"},
	history.CopiedKeys:     {"Keys with a replica", "有副本的键", ""},
	history.MeasuredKeys:   {"Keys checked for a replica", "已检查副本的键", ""},
	history.CopiedReads:    {"Recent hits with a replica", "有副本的近期命中", ""},
	history.MeasuredReads:  {"Recent hits checked for a replica", "已检查副本的近期命中", ""},
	history.AwaitedKeys:    {"Keys still to arrive", "尚待迁入的键", ""},
	history.RefillKeys:     {"Keys in the refill of replicas", "副本补齐涉及的键", ""},
	history.RefillLeftKeys: {"Keys left in the refill", "副本补齐剩余的键", ""},
	history.RefillRate:     {"Keys refilled a second", "每秒补齐的键", ""},
}

// number writes 15200 as 15,200, and a small fraction with two digits.
func number[T int64 | float64](v T) string {
	if v < 10 {
		return strconv.FormatFloat(math.Round(float64(v)*100)/100, 'g', 2, 64)
	}
	text := strconv.FormatFloat(float64(v), 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// amount writes a value of a curve.
func amount(v float64, unit string) string {
	switch {
	case unit == "us":
		return number(v/1000) + " ms"
	case unit != "B":
		return number(v) + unit
	case v >= 1<<30:
		return number(v/(1<<30)) + " GiB"
	case v >= 1<<20:
		return number(v/(1<<20)) + " MiB"
	}
	return number(v/(1<<10)) + " KiB"
}

// percent rounds as the console does, so that a hit ratio of 99.6% is not called 100%.
func percent(share float64) string {
	if share > 0.99 && share < 1 {
		return fmt.Sprintf("%g%%", math.Floor(1000*share+1e-9)/10)
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

func duration(ms int64) Words {
	switch {
	case ms < 2*minute:
		return say("{0} s", "{0} 秒", max(1, nearestSecond(ms)))
	case ms < 2*hour:
		return say("{0} minutes", "{0} 分钟", (ms+minute/2)/minute)
	case ms < 2*history.Day:
		return say("{0} hours", "{0} 小时", (ms+hour/2)/hour)
	}
	return say("{0} days", "{0} 天", (ms+history.Day/2)/history.Day)
}

// ShellWord quotes what a shell would interpret, such as the brackets of an IPv6 address.
func ShellWord(s string) string {
	if strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz0123456789.:_-/") == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

package alert

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

const (
	firing   = "firing"
	resolved = "resolved"
	// maxText is a little below the 2,048 bytes that WeCom takes.
	maxText = 2000
)

// message is the body in the format json. docs/reference/findings.md documents its fields.
type message struct {
	ID      string   `json:"id"`
	Status  string   `json:"status"`
	Cluster string   `json:"cluster"`
	Rule    string   `json:"rule"`
	Level   string   `json:"level"`
	Cause   string   `json:"cause"`
	Node    string   `json:"node"`
	Addr    string   `json:"addr"`
	SinceMS int64    `json:"since_ms"`
	AtMS    int64    `json:"at_ms"`
	Title   string   `json:"title"`
	Details []string `json:"details"`
	Steps   []step   `json:"steps"`
	Text    string   `json:"text,omitempty"` // set when it is posted
	Told    []string `json:"told,omitempty"` // the rules of this incident so far; not posted
}

type step struct {
	Text    string `json:"text"`
	Command string `json:"command"`
}

func newMessage(p *diagnose.ClusterReport, lang string) message {
	f := &p.TopFinding
	m := message{Status: firing, Cluster: p.Cluster, Rule: f.Rule, Level: f.Level, Cause: f.Cause, Node: f.Node, Addr: f.Addr,
		SinceMS: cmp.Or(f.SinceMS, p.AtMS), AtMS: p.AtMS, Title: f.Title.In(lang), Details: []string{}, Steps: []step{}, Told: []string{f.Rule}}
	m.ID = fmt.Sprint(cmp.Or(f.Addr, f.Rule), "@", m.SinceMS/1000)
	for _, d := range f.Details {
		m.Details = append(m.Details, d.In(lang))
	}
	if p.Order.EN != "" {
		m.Details = append(m.Details, p.Order.In(lang))
	}
	for _, s := range f.Steps {
		m.Steps = append(m.Steps, step{s.Text.In(lang), s.Command})
	}
	return m
}

var headings = map[string]diagnose.Words{
	diagnose.Critical: {EN: "CRITICAL: {0}\nSince {1}", ZH: "严重：{0}\n开始于 {1}"},
	diagnose.Warning:  {EN: "WARNING: {0}\nSince {1}", ZH: "警告：{0}\n开始于 {1}"},
	resolved:          {EN: "RESOLVED: {0}\nFrom {1} to {2}", ZH: "已恢复：{0}\n{1} 至 {2}"},
}

// text is the message for a chat. It begins with "ring-cache", which can be a robot's keyword.
func (m *message) text(lang string) string {
	clock := func(ms int64) string { return time.UnixMilli(ms).Format(time.DateTime + " MST") }
	heading := cmp.Or(headings[m.Status], headings[m.Level]).With(m.Title, clock(m.SinceMS), clock(m.AtMS))
	lines := append([]string{"[ring-cache " + m.Cluster + "] " + heading.In(lang)}, m.Details...)
	for i, s := range m.Steps {
		lines = append(lines, fmt.Sprint(i+1, ". ", s.Text))
		if s.Command != "" {
			lines = append(lines, "   "+s.Command)
		}
	}
	text := strings.Join(lines, "\n")
	return strings.ToValidUTF8(text[:min(len(text), maxText)], "")
}

// Package report owns what all benchmarks share: their command line, medians, tables,
// JSON, a progress bar and the description of the machine. It measures nothing.
package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/testkit/published"
)

// Machine describes where a benchmark ran.
type Machine struct {
	CPU    string `json:"cpu"`
	Cores  int    `json:"cores"`
	Memory string `json:"memory"`
	OS     string `json:"os"`
	Go     string `json:"go"`
	Commit string `json:"commit,omitempty"`
	Date   string `json:"date"`
	Args   string `json:"args"`
}

// ThisMachine looks at the machine and the command line.
func ThisMachine() Machine {
	m := Machine{
		CPU: field("/proc/cpuinfo", "model name"), Memory: field("/proc/meminfo", "MemTotal"),
		Cores: runtime.NumCPU(), OS: runtime.GOOS + "/" + runtime.GOARCH, Go: runtime.Version(),
		Date: time.Now().UTC().Format("2006-01-02"), Args: strings.Join(os.Args[1:], " "),
	}
	if kb, err := strconv.Atoi(strings.TrimSuffix(m.Memory, " kB")); err == nil {
		m.Memory = fmt.Sprintf("%.1f GiB", float64(kb)/(1<<20))
	}
	m.Commit = published.Describe()
	return m
}

// field returns a value of a "name: value" file of /proc.
func field(path, name string) string {
	text, _ := os.ReadFile(path)
	return cmp.Or(fleet.Fields(string(text))[name], "unknown")
}

// String is the machine in one line.
func (m Machine) String() string {
	return fmt.Sprintf("%s, %d cores, %s, %s, %s, commit %s, %s", m.CPU, m.Cores, m.Memory, m.OS, m.Go, m.Commit, m.Date)
}

// Table is what a benchmark prints.
type Table = published.Table

// Output is where and how results go.
type Output struct {
	Format string // "table" or "json"
	W      io.Writer
}

// Write writes the tables, or the machine and results as one JSON object. It also passes the tables to [published.SaveRun].
func (o Output) Write(m Machine, results any, tables ...*Table) error {
	return errors.Join(o.print(m, results, tables), published.SaveRun(tables...))
}

func (o Output) print(m Machine, results any, tables []*Table) error {
	if o.Format == "json" {
		enc := json.NewEncoder(o.W)
		enc.SetIndent("", "  ")
		return enc.Encode(struct {
			Machine Machine `json:"machine"`
			Results any     `json:"results"`
		}{m, results})
	}
	text := m.String() + "\n\n"
	for _, t := range tables {
		text += t.String()
	}
	_, err := io.WriteString(o.W, text)
	return err
}

// barWidth is the number of characters of a progress bar.
const barWidth = 30

// Progress is a bar on a terminal, and silent elsewhere. It belongs to one goroutine.
type Progress struct {
	w           io.Writer
	done, total int
}

// NewProgress returns a bar of total steps on stderr.
func NewProgress(total int) *Progress {
	if !term.IsTerminal(int(os.Stderr.Fd())) {
		return &Progress{w: io.Discard}
	}
	return &Progress{w: os.Stderr, total: total}
}

// Step shows what is being done now and counts the previous step as done.
func (p *Progress) Step(what string) {
	full := min(barWidth, barWidth*p.done/max(p.total, 1))
	fmt.Fprintf(p.w, "\r\x1b[K[%-*s] %d/%d %s", barWidth, strings.Repeat("=", full), p.done, p.total, what)
	p.done++
}

// End removes the bar.
func (p *Progress) End() { fmt.Fprint(p.w, "\r\x1b[K") }

// Median returns the median of one or more values.
func Median[T float64 | ~int64](values []T) T {
	v := slices.Sorted(slices.Values(values))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// Bytes writes a number of bytes with a unit.
func Bytes(n int64) string {
	for _, u := range []struct {
		name string
		size int64
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if n >= u.size {
			return strconv.FormatFloat(float64(n)/float64(u.size), 'g', 4, 64) + " " + u.name
		}
	}
	return strconv.FormatInt(n, 10) + " B"
}

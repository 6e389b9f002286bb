package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"
)

// progress is a bar on one line of a terminal. On anything else it prints
// only what a long wait is for, so that logs and pipes stay clean.
type progress struct {
	w          io.Writer
	verb, noun string
	terminal   bool
	start      time.Time
	last       time.Time
}

const (
	barWidth  = 30
	barPeriod = 100 * time.Millisecond
	// Without a terminal, a wait is explained after waitNoteAfter, and again every waitNoteEvery.
	waitNoteAfter = 3 * time.Second
	waitNoteEvery = 15 * time.Second
)

func newProgress(w io.Writer, verb, noun string) *progress {
	return &progress{w: w, verb: verb, noun: noun, terminal: isTerminal(w), start: time.Now()}
}

// show draws the bar, at most once a period, and not after ctx has ended.
func (p *progress) show(ctx context.Context, done, total int) {
	if !p.terminal || total <= 0 || ctx.Err() != nil || time.Since(p.last) < barPeriod && done < total {
		return
	}
	p.last = time.Now()
	filled := barWidth * done / total
	rest := ""
	elapsed := time.Since(p.start)
	if done > 0 && done < total {
		rest = ", " + (elapsed * time.Duration(total-done) / time.Duration(done)).Round(time.Second).String() + " left"
	}
	p.clear()
	fmt.Fprintf(p.w, "%s [%s%s] %d of %d %s%s", p.verb,
		strings.Repeat("#", filled), strings.Repeat(".", barWidth-filled), done, total, p.noun, rest)
}

// clear removes the bar.
func (p *progress) clear() {
	if p.terminal {
		steer(p.w, eraseLine)
	}
}

// say writes a line in the place of the bar, at most once a period.
func (p *progress) say(text string) {
	if !p.terminal || time.Since(p.last) < barPeriod {
		return
	}
	p.last = time.Now()
	p.clear()
	fmt.Fprint(p.w, text)
}

// waiting says what the command waits for. Whoever reads the log of a deployment needs that too.
func (p *progress) waiting(why string) {
	if p.terminal {
		p.say(why)
	} else {
		p.noteWait(why)
	}
}

// noteWait is waiting for a command that shows a terminal something else.
func (p *progress) noteWait(why string) {
	if p.terminal || why == "" || time.Since(p.start) < waitNoteAfter || time.Since(p.last) < waitNoteEvery {
		return
	}

	p.last = time.Now()
	fmt.Fprintln(p.w, "waiting:", why)
}

// barLine is a bar with a name in front and a text behind.
func barLine(name string, done float64, text string) string {
	filled := int(barWidth * min(max(done, 0), 1))
	return fmt.Sprintf("%s [%s%s] %5.1f%% %s", name, strings.Repeat("#", filled), strings.Repeat(".", barWidth-filled), 100*done, text)
}

// maxBars bounds the lines of bars; what is beyond is counted in one more.
const maxBars = 12

// bars are lines on a terminal that are drawn again in their place. On anything
// else they print nothing.
type bars struct {
	w        io.Writer
	terminal bool
	drawn    int // lines that stand there
}

func newBars(w io.Writer) *bars { return &bars{w: w, terminal: isTerminal(w)} }

// show draws the lines in the place of those before.
func (b *bars) show(lines []string) {
	if !b.terminal {
		return
	}
	if more := len(lines) - maxBars; more > 0 {
		lines = append(lines[:maxBars:maxBars], fmt.Sprintf("and %d more", more))
	}
	b.clear()
	for _, l := range lines {
		fmt.Fprint(b.w, l+"\n")
	}
	b.drawn = len(lines)
}

// clear removes the lines.
func (b *bars) clear() {
	if b.terminal && b.drawn > 0 {
		steer(b.w, fmt.Sprintf("\r\x1b[%dA\x1b[J", b.drawn))
	}
	b.drawn = 0
}

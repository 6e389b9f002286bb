package logqueue

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type pipe struct {
	read chan struct{} // closed when somebody reads
	text strings.Builder
}

func (p *pipe) Write(b []byte) (int, error) {
	<-p.read
	return p.text.Write(b)
}

func TestBlockedLogStoppedItsWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines = 2000
		p := &pipe{read: make(chan struct{})}
		w := New(p)
		log := w.Logger(slog.NewTextHandler(w, nil))

		began := time.Now()
		for i := range lines {
			log.Info(strings.Repeat("x", 1000), "number", i)
		}
		w.Flush(time.Second)
		if took := time.Since(began); took != patience+time.Second {
			t.Errorf("the writer has waited %v", took)
		}

		close(p.read)
		synctest.Wait()
		got := strings.Split(strings.TrimSpace(p.text.String()), "\n")
		kept := len(got) - 1
		dropped := int(Of(log).Dropped())
		if dropped == 0 || kept+dropped != lines || !strings.HasSuffix(got[kept], fmt.Sprint("lines=", dropped)) {
			t.Fatalf("%d lines were kept and %d dropped; the last is %s", kept, dropped, got[kept])
		}
		for i, text := range got[:kept] {
			if !strings.HasSuffix(text, fmt.Sprint("number=", i)) {
				t.Fatalf("line %d is out of order", i)
			}
		}

		// A log that flows loses nothing of a burst, nor by a crash right after it.
		for range lines {
			log.Info(strings.Repeat("y", 1000))
		}
		if n := strings.Count(p.text.String(), "y\n"); n != lines {
			t.Errorf("%d of %d lines are written", n, lines)
		}
	})
}

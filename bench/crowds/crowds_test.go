package main

import (
	"bufio"
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	peer := result{Evicted: 10, PeakMiB: 500, Failed: 3}
	for own, fine := range map[result]bool{
		{Evicted: 15, PeakMiB: 176}: true,
		{Evicted: 16, PeakMiB: 150}: false,
		{PeakMiB: 177}:              false,
		{Failed: 1}:                 false,
	} {
		if err := judge([]result{own, peer}, 128); (err == nil) != fine {
			t.Errorf("%+v: %v", own, err)
		}
	}
}

func TestPushesAreNoReplies(t *testing.T) {
	const stream = ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n:7\r\n$-1\r\n-OOM\r\n"
	c := conn{replies: bufio.NewReader(strings.NewReader(stream))}

	if n := c.receive(1); n != 7 || c.err != nil {
		t.Errorf("got %d, %v", n, c.err)
	}

	c.receive(2)
	if c.err == nil || !strings.Contains(c.err.Error(), "OOM") {
		t.Errorf("an error reply gives %v", c.err)
	}
}

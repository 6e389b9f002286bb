package proc

import (
	"slices"
	"testing"
)

func TestPortIsNotGivenTwiceBeforeItsProcessListens(t *testing.T) {
	var ports []int
	for range 1000 {
		port, err := FreePorts("127.0.0.1", 1)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(ports[max(len(ports)-maxGiven, 0):], port) {
			t.Fatalf("port %d was given again after %d others", port, len(ports)-1-slices.Index(ports, port))
		}
		ports = append(ports, port)
	}
}

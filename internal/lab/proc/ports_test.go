package proc

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"slices"
	"testing"
)

func TestPortIsNotGivenTwiceBeforeItsProcessListens(t *testing.T) {
	ports := drawPorts(t, 1000)
	for i, port := range ports {
		if slices.Contains(ports[max(i-maxGiven, 0):i], port) {
			t.Fatalf("port %d was given again within %d others", port, maxGiven)
		}
	}
}

func TestTwoProgramsAreNotGivenOnePort(t *testing.T) {
	const isOther = "RINGCACHE_TEST_DRAWS_PORTS"
	if os.Getenv(isOther) != "" {
		if err := json.NewEncoder(os.Stdout).Encode(drawPorts(t, maxGiven)); err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, os.Stdin) // until the test is over
		return
	}
	other := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	other.Env = append(os.Environ(), isOther+"=1")
	alive, _ := other.StdinPipe()
	output, _ := other.StdoutPipe()
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	defer other.Wait()
	defer alive.Close()
	var theirs []int
	if err := json.NewDecoder(output).Decode(&theirs); err != nil {
		t.Fatal(err)
	}
	for _, port := range drawPorts(t, 1000) {
		if slices.Contains(theirs, port) {
			t.Fatalf("both were given port %d", port)
		}
	}
}

func drawPorts(t *testing.T, n int) (ports []int) {
	for range n {
		port, err := FreePorts("127.0.0.1", 1)
		if err != nil {
			t.Fatal(err)
		}
		ports = append(ports, port)
	}
	return ports
}

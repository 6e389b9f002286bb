package deploy

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// application runs testdata/application.py, after a prefix of its command line. No call may have failed at the end.
func application(t *testing.T, prefix []string, host, password string) (end func()) {
	var stdout, stderr bytes.Buffer
	words := append(prefix, "/usr/bin/python3", "testdata/application.py", host, password)
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	stdin, err := cmd.StdinPipe()
	check(t, err)
	check(t, cmd.Start())

	return func() {
		t.Helper()

		check(t, stdin.Close())
		if err := cmd.Wait(); err != nil {
			t.Fatalf("%v: %s", err, &stderr)
		}

		var result struct {
			Calls    int
			Failures []string
		}
		check(t, json.Unmarshal(stdout.Bytes(), &result))
		t.Logf("at %s, %d of %d calls have failed", host, len(result.Failures), result.Calls)
		if len(result.Failures) > 0 || result.Calls == 0 {
			t.Errorf("%.2000s", strings.Join(result.Failures, "\n"))
		}
	}
}

// forward stands in for kube-proxy: it gives each connection to a ready pod of a service. Like that, it lags
// behind the pods, and leaves established connections alone.
func (k *kubelet) forward(t *testing.T, service, port string) (host string) {
	ln, err := net.Listen("tcp", "127.0.0.1:"+port)
	check(t, err)

	var wg sync.WaitGroup
	t.Cleanup(func() {
		ln.Close()
		wg.Wait()
	})

	wg.Go(func() { // ends with the listener
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { k.relay(client, service, port) }) // ends with either side
		}
	})

	return "127.0.0.1"
}

func (k *kubelet) relay(client net.Conn, service, port string) {
	defer client.Close()

	var ready []string
	for line := range strings.Lines(*k.published.Load()) {
		if ip, name, _ := strings.Cut(line, " "); strings.HasPrefix(name, service+".") {
			ready = append(ready, ip)
		}
	}
	if len(ready) == 0 {
		return
	}

	pod, err := net.Dial("tcp", ready[rand.IntN(len(ready))]+":"+port)
	if err != nil {
		return
	}

	var wg sync.WaitGroup
	wg.Go(func() { // ends with either side
		_, _ = io.Copy(pod, client)
		pod.Close()
	})
	_, _ = io.Copy(client, pod)
	client.Close()
	wg.Wait()
}

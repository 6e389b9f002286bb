package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// visitors is testdata/visitors.py in a pod.
type visitors struct {
	r         *release
	pod, host string
	dir       string

	// How far the last look has got.
	calls, faults int
}

// fault is a line of the application's report.
type fault struct {
	At    float64 // Unix seconds
	Kind  string  // lost, old or failed
	Keeps bool    // the worker keeps its connection
	Text  string
}

// visit starts an application that uses a service.
func (r *release) visit(service string) *visitors {
	return r.startVisitors(&visitors{r: r, pod: "application", host: service}, r.password(), "")
}

// visitWithSidecar starts an application whose pod has what the guide adds to it.
func (r *release) visitWithSidecar() *visitors {
	_, sidecar, _ := strings.Cut(read(r.t, guide), "```yaml\ninitContainers:")
	sidecar, _, _ = strings.Cut(sidecar, "```")
	sidecar = regexp.MustCompile(`image: .*`).ReplaceAllString(sidecar, "image: "+r.field(0, ".spec.containers[0].image"))

	return r.startVisitors(&visitors{r: r, pod: "with-sidecar", host: "127.0.0.1"}, "", "initContainers:"+sidecar)
}

func (r *release) startVisitors(v *visitors, password, moreSpec string) *visitors {
	v.dir = r.dir + "/" + v.pod
	v.deploy(password)
	sh(r.t, "cp testdata/visitors.py %s; install -m 666 /dev/null %[1]s/faults; chmod 777 %[1]s", v.dir)

	spec := fmt.Sprintf(`nodeName: %s
containers:
  - name: application
    image: localhost/pause:1
    command: [/usr/bin/python3, /app/visitors.py, /app, %q]
    resources: {requests: {cpu: 200m}}
    volumeMounts: [{name: usr, mountPath: /usr, readOnly: true}, {name: app, mountPath: /app}]
volumes: [{name: usr, hostPath: {path: /usr}}, {name: app, hostPath: {path: %q}}]
%s`, clientMachine, v.host, v.dir, moreSpec)

	r.restrict(false) // the pod borrows this machine's Python
	r.apply(fmt.Sprintf("apiVersion: v1\nkind: Pod\nmetadata: {name: %s, labels: {ringcache-client: \"true\"}}\nspec:\n  %s",
		v.pod, strings.ReplaceAll(spec, "\n", "\n  ")))
	r.restrict(true)

	r.await("the application runs", func() bool {
		_, err := os.Stat(v.dir + "/progress")
		return err == nil
	})
	v.expect("its start", nothing)

	return v
}

// deploy gives the application a password, which it uses from the next visit on.
func (v *visitors) deploy(password string) { check(v.r.t, save(v.dir+"/password", password)) }

// fill writes pages, and returns once they have their replicas. What the application sees meanwhile is not judged.
func (v *visitors) fill(megabytes int) {
	v.r.run("kubectl exec %s -- /usr/bin/python3 /app/visitors.py /app %s %d", v.pod, v.host, megabytes)
	v.r.run("kubectl exec ringcache-0 -- /ringcache cluster wait --replicated --timeout 5m")
	v.expect("filling the cache", failedCalls)
}

func (v *visitors) progress() (p struct{ Calls, Laps int }) {
	check(v.r.t, json.Unmarshal([]byte(read(v.r.t, v.dir+"/progress")), &p))
	return p
}

// What an event may cause.

func nothing(fault) bool { return false }

// closedConnections is the request that crosses a stopping pod's close of a kept connection.
func closedConnections(f fault) bool {
	return (f.Kind == "failed") && f.Keeps && regexp.MustCompile(`closed by server|reset by peer|Broken pipe`).MatchString(f.Text)
}

func failedCalls(f fault) bool { return f.Kind == "failed" }

// aCrash also undoes the writes that had not reached their replica.
func aCrash(f fault) bool { return f.Kind != "lost" }

// expect lets every session be visited once more, and judges the faults since the last look. It returns them.
func (v *visitors) expect(after string, allowed func(fault) bool) (faults []fault) {
	t := v.r.t
	t.Helper()

	lap := v.progress().Laps
	v.r.await("every session has been visited", func() bool { return v.progress().Laps >= lap+2 })

	kinds := map[string]int{}
	lines := slices.Collect(strings.Lines(read(t, v.dir+"/faults")))
	for _, line := range lines[v.faults:] {
		var f fault
		check(t, json.Unmarshal([]byte(line), &f))
		faults = append(faults, f)
		kinds[f.Kind]++
	}

	calls := v.progress().Calls
	t.Logf("%s, after %s: %d of %d calls failed, %d sessions lost, %d outdated", v.pod, after, kinds["failed"], calls-v.calls, kinds["lost"], kinds["old"])
	v.calls = calls
	v.faults = len(lines)

	if bad := slices.DeleteFunc(slices.Clone(faults), allowed); len(bad) > 0 {
		t.Errorf("%s must cause none of these %d faults: %+v", after, len(bad), bad[:min(len(bad), 8)])
	}

	return faults
}

// lastFailure returns how long after a moment the last call failed.
func lastFailure(faults []fault, since time.Time) (last time.Duration) {
	for _, f := range faults {
		if f.Kind == "failed" {
			last = max(last, time.UnixMilli(int64(f.At*1000)).Sub(since))
		}
	}

	return last.Round(time.Second)
}

package selfcheck

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"
)

func TestThrottledMissedBursts(t *testing.T) {
	for name, c := range map[string]struct {
		dir          string
		cpuMS, stops int // in each second
		want         float64
	}{
		"bursts":              {dir: "pod/node/", cpuMS: 330, stops: 5, want: 0.5},
		"bursts in cgroup v1": {dir: "cpu/", cpuMS: 330, stops: 5, want: 0.25},
		"a busy neighbour":    {dir: "pod/", cpuMS: 50, stops: 9, want: 2},
		"now and then":        {dir: "pod/node/", cpuMS: 100, stops: 1},
		"just below":          {dir: "pod/node/", cpuMS: 480},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/pod/node\n1:cpu,cpuacct:/")}}
		write := func(file, text string) { root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)} }
		if c.dir == "cpu/" {
			write("cpu/cpu.cfs_quota_us", "25000")
			write("cpu/cpu.cfs_period_us", "100000")
			c.cpuMS /= 2
		} else {
			write("pod/cpu.max", "200000 100000")
			write("pod/node/cpu.max", "50000 100000")
		}

		s := Strain{Root: root, Cores: 2}
		for second := range 11 {
			write(c.dir+"cpu.stat", fmt.Sprintf("nr_periods 99999\nnr_throttled %d\nthrottled_usec 1\n", 7000+second*c.stops))
			short, judged := s.Look(time.Unix(int64(1e9+second), 0), time.Duration(second*c.cpuMS)*time.Millisecond, 0)
			if judged && second > 0 && short.Quota != c.want {
				t.Errorf("%s: the limit is %v after %d s, want %v", name, short.Quota, second, c.want)
			}
		}
	}
}

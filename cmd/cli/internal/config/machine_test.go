package config

import (
	"math"
	"testing"
	"testing/fstest"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
)

func TestMemory(t *testing.T) {
	file := func(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s)} }
	const gb = 1 << 30
	meminfo := file("MemTotal:        8388608 kB\nMemFree:  1 kB\n")
	system := selfcheck.TotalMemory(fstest.MapFS{})
	if system < 64<<20 {
		t.Fatalf("the system reports %d bytes", system)
	}
	tests := []struct {
		name string
		fs   fstest.MapFS
		want Memory
	}{
		{"no cgroup", fstest.MapFS{"proc/meminfo": meminfo}, Memory{Bytes: 8 * gb, Of: "machine"}},
		{"v2 without limit", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("0::/a/b\n"),
			"sys/fs/cgroup/a/b/memory.max": file("max\n")}, Memory{Bytes: 8 * gb, Of: "machine"}},
		{"v2 limit of the group", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("0::/a/b\n"),
			"sys/fs/cgroup/a/b/memory.max": file("1073741824\n")}, Memory{Bytes: gb, Of: "cgroup v2"}},
		{"v2 tighter parent", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("0::/a/b\n"),
			"sys/fs/cgroup/a/b/memory.max": file("2147483648\n"), "sys/fs/cgroup/a/memory.max": file("1073741824\n")}, Memory{Bytes: gb, Of: "cgroup v2"}},
		{"v2 memory.high", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("0::/a\n"),
			"sys/fs/cgroup/a/memory.max": file("max\n"), "sys/fs/cgroup/a/memory.high": file("1073741824\n")}, Memory{Bytes: gb, Of: "cgroup v2"}},
		{"v2 in a container", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("0::/\n"),
			"sys/fs/cgroup/memory.max": file("1073741824\n")}, Memory{Bytes: gb, Of: "cgroup v2"}},
		{"v2 above the machine", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("0::/\n"),
			"sys/fs/cgroup/memory.max": file("99999999999999\n")}, Memory{Bytes: 8 * gb, Of: "machine"}},
		{"v1", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("9:name=systemd:/\n4:cpu,memory:/docker/x\n0::/\n"),
			"sys/fs/cgroup/memory/memory.limit_in_bytes": file("1073741824\n")}, Memory{Bytes: gb, Of: "cgroup v1"}},
		{"v1 without limit", fstest.MapFS{"proc/meminfo": meminfo, "proc/self/cgroup": file("4:memory:/x\n"),
			"sys/fs/cgroup/memory/x/memory.limit_in_bytes": file("9223372036854771712\n")}, Memory{Bytes: 8 * gb, Of: "machine"}},
		{"no /proc", fstest.MapFS{}, Memory{Bytes: system, Of: "machine"}},
		{"no /proc in a container", fstest.MapFS{"sys/fs/cgroup/memory.max": file("1048576\n")}, Memory{Bytes: 1 << 20, Of: "cgroup v2"}},
		{"no total", fstest.MapFS{"proc/meminfo": file("MemFree: 1 kB\n")}, Memory{Bytes: system, Of: "machine"}},
		{"broken total", fstest.MapFS{"proc/meminfo": file("MemTotal: x kB\n")}, Memory{Bytes: system, Of: "machine"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := memoryFrom(tt.fs)
			if err != nil || got != tt.want {
				t.Errorf("got %+v, %v; want %+v", got, err, tt.want)
			}
		})
	}
}

func TestCPULimit(t *testing.T) {
	for want, files := range map[int]map[string]string{
		math.MaxInt: {"a/cpu.max": "max 100000", "cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"},
		3:           {"a/cpu.max": "800000 100000", "cpu.max": "250000 100000"},
		4:           {"cpu/cpu.cfs_quota_us": "400000", "cpu/cpu.cfs_period_us": "100000"},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("3:cpu,cpuacct:/x\n0::/a\n")}}
		for name, text := range files {
			root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		if got := cpuLimitFrom(root); got != want {
			t.Errorf("%v: %d, want %d", files, got, want)
		}
	}
}

func TestProxyNeedsNoMaxMemory(t *testing.T) {
	// 60 % of this is less than any node needs.
	if _, err := Load(Input{Proxy: true, Memory: &Memory{Bytes: 1, Of: "machine"}}); err != nil {
		t.Error(err)
	}
}

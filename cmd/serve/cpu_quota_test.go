package serve

import (
	"testing"
	"testing/fstest"
)

func TestCPUQuota(t *testing.T) {
	for _, c := range []struct {
		groups string
		files  map[string]string
		want   float64
	}{
		{"", nil, 2},
		{"0::/", map[string]string{"cpu.max": "max 100000"}, 2},
		{"0::/", map[string]string{"cpu.max": "800000 100000"}, 2},
		{"0::/a/b", map[string]string{"a/b/cpu.max": "150000 100000"}, 1.5},
		{"0::/a/b", map[string]string{"a/b/cpu.max": "150000 100000", "a/cpu.max": "5000 50000"}, 0.1},
		{"3:cpuset:/\n2:cpu,cpuacct:/docker/a\n0::/", map[string]string{"cpu/cpu.cfs_quota_us": "50000", "cpu/cpu.cfs_period_us": "100000"}, 0.5},
		{"1:cpu:/", map[string]string{"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, 2},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups + "\n")}}
		for name, text := range c.files {
			root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		e := &env{cores: 2}
		if e.cpuQuota.Store(readCPUQuota(root)); e.availableCores() != c.want {
			t.Errorf("%+v: %v cores", c, e.availableCores())
		}
	}
}

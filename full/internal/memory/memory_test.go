package memory

import (
	"testing"
	"testing/fstest"
)

func newRoot(files map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, content := range files {
		root[name] = &fstest.MapFile{Data: []byte(content)}
	}
	return root
}

func TestAvailable(t *testing.T) {
	const meminfo = "MemTotal: 9000 kB\nMemAvailable:    4000 kB\n"
	tests := []struct {
		name  string
		files map[string]string
		want  int64
	}{
		{"not Linux", nil, Unlimited},
		{"no limit", map[string]string{
			"proc/meminfo":             meminfo,
			"proc/self/cgroup":         "0::/\n",
			"sys/fs/cgroup/memory.max": "max\n",
		}, 4000 << 10},
		{"limit larger than the machine", map[string]string{
			"proc/meminfo":             meminfo,
			"proc/self/cgroup":         "0::/\n",
			"sys/fs/cgroup/memory.max": "9999999999\n",
		}, 4000 << 10},
		{"version 2, where the parent group has less memory left", map[string]string{
			"proc/meminfo":                      meminfo,
			"proc/self/cgroup":                  "0::/pod/geo\n",
			"sys/fs/cgroup/pod/geo/memory.max":  "1000\n",
			"sys/fs/cgroup/pod/geo/memory.stat": "anon 100\n",
			"sys/fs/cgroup/pod/memory.max":      "2000\n",
			"sys/fs/cgroup/pod/memory.stat":     "anon_thp 1\nanon 1300\nfile 600\nshmem 50\n",
		}, 2000 - 1300 - 50}, // the parent's limit, minus its anon and shmem
		{"version 1, with the host's path", map[string]string{
			"proc/meminfo":     meminfo,
			"proc/self/cgroup": "5:cpu:/\n4:memory:/docker/1f\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "1000\n",
			"sys/fs/cgroup/memory/memory.stat":           "rss 1\ntotal_rss 300\n",
		}, 1000 - 300}, // the limit, minus total_rss
	}
	for _, test := range tests {
		if got := Available(newRoot(test.files)); got != test.want {
			t.Errorf("%s: Available = %d, want %d", test.name, got, test.want)
		}
	}
}

func TestContainerLimits(t *testing.T) {
	type limits struct {
		memory int64
		cpus   float64
	}
	file := func(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s + "\n")} }
	for name, tt := range map[string]struct {
		root fstest.MapFS
		want limits
	}{
		"none": {fstest.MapFS{}, limits{memory: Unlimited}},
		"v2": {fstest.MapFS{
			"proc/self/cgroup":         file("0::/"),
			"sys/fs/cgroup/memory.max": file("536870912"),
			"sys/fs/cgroup/cpu.max":    file("150000 100000"),
		}, limits{memory: 536870912, cpus: 1.5}},
		"v2 without limits": {fstest.MapFS{
			"proc/self/cgroup":         file("0::/"),
			"sys/fs/cgroup/memory.max": file("max"),
			"sys/fs/cgroup/cpu.max":    file("max 100000"),
		}, limits{memory: Unlimited}},
		"v2, the parent group has lower limits": {fstest.MapFS{
			"proc/self/cgroup":                 file("0::/pod/app"),
			"sys/fs/cgroup/pod/app/memory.max": file("2000"),
			"sys/fs/cgroup/pod/memory.max":     file("1000"),
			"sys/fs/cgroup/pod/app/cpu.max":    file("max 100000"),
			"sys/fs/cgroup/pod/cpu.max":        file("50000 100000"),
		}, limits{memory: 1000, cpus: 0.5}},
		"v2, the path is the host's": {fstest.MapFS{
			"proc/self/cgroup":         file("0::/kubepods/pod1/app"),
			"sys/fs/cgroup/memory.max": file("1000"),
		}, limits{memory: 1000}},
		"v1": {fstest.MapFS{
			"proc/self/cgroup": file(
				"9:name=systemd:/\n4:memory:/docker/x\n2:cpu,cpuacct:/docker/x\n0::/"),
			"sys/fs/cgroup/memory/memory.limit_in_bytes":          file("9223372036854771712"),
			"sys/fs/cgroup/memory/docker/x/memory.limit_in_bytes": file("1000"),
			"sys/fs/cgroup/cpu/docker/x/cpu.cfs_quota_us":         file("25000"),
			"sys/fs/cgroup/cpu/docker/x/cpu.cfs_period_us":        file("100000"),
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us":                  file("-1"),
			"sys/fs/cgroup/cpu/cpu.cfs_period_us":                 file("100000"),
		}, limits{memory: 1000, cpus: 0.25}},
		"garbage": {fstest.MapFS{
			"proc/self/cgroup":         file("x\n0::/../../etc\n4:memory"),
			"sys/fs/cgroup/memory.max": file("-5"),
			"sys/fs/cgroup/cpu.max":    file("1"),
		}, limits{memory: Unlimited}},
	} {
		got := limits{cpus: ContainerCPUs(tt.root)}
		got.memory, _ = Container(tt.root)
		if got != tt.want {
			t.Errorf("%s: the limits are %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestDataLimit(t *testing.T) {
	for soft, want := range map[string]int64{"unlimited": Unlimited, "536870912": 512 << 20} {
		limits := "Max file size    7    7    bytes\nMax data size    " + soft + "    unlimited    bytes\n"
		if got := DataLimit(newRoot(map[string]string{"proc/self/limits": limits})); got != want {
			t.Errorf("DataLimit with %s = %d, want %d", soft, got, want)
		}
	}
}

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

func TestDataLimit(t *testing.T) {
	for soft, want := range map[string]int64{"unlimited": Unlimited, "536870912": 512 << 20} {
		limits := "Max file size    7    7    bytes\nMax data size    " + soft + "    unlimited    bytes\n"
		if got := DataLimit(newRoot(map[string]string{"proc/self/limits": limits})); got != want {
			t.Errorf("DataLimit with %s = %d, want %d", soft, got, want)
		}
	}
}

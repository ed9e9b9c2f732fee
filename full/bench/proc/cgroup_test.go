package proc

import "testing"

func TestCgroupParent(t *testing.T) {
	for _, test := range []struct {
		procSelfCgroup, want string
		wantV2               bool
	}{
		// Each input line has the form id:controllers:path. Only version 1 lists controllers.
		{"5:cpu:/\n4:memory:/jobs/7\n0::/\n", "/sys/fs/cgroup/memory/jobs/7", false},
		{"0::/user.slice/app.slice/run.scope\n", "/sys/fs/cgroup/user.slice/app.slice", true},
		{"0::/\n", "/sys/fs/cgroup", true},
	} {
		if got, isV2 := cgroupParent(test.procSelfCgroup); got != test.want || isV2 != test.wantV2 {
			t.Errorf("cgroupParent(%q) = %q, %t, want %q, %t", test.procSelfCgroup, got, isV2, test.want, test.wantV2)
		}
	}
}

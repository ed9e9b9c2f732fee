//go:build system

package node

import (
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token/verify"
)

// A login takes about as much CPU time for an unknown user as for a known one. The bounds are wide,
// but detect a skipped password hash. The test measures CPU time because wall time would depend on
// the machine's load.
func TestLoginCostHidesUnknownUser(t *testing.T) {
	s := openTestNode(t, func(c *Config) { c.Hasher.Rounds = 10_000 })
	var known, unknown time.Duration
	for i := range 20 {
		for login, cost := range map[string]*time.Duration{ana: &known, "nobody": &unknown} {
			s.clock.advance(time.Hour) // avoid the throttle
			before := cpuTime(t)
			_, err := s.LogIn(t.Context(), LogIn{Login: login, Password: otherPassword}, fromIP(1000+i))
			*cost += cpuTime(t) - before
			wantError(t, login, err, ErrCredentials)
		}
	}
	t.Logf("20 logins cost %v for a known user and %v for an unknown one", known, unknown)
	if known > 4*unknown || unknown > 4*known {
		t.Errorf("20 logins cost %v for a known user and %v for an unknown one, "+
			"want them within a factor of 4", known, unknown)
	}
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// A process that cannot reach the shared log stops confirming that its list of revocations is
// complete, even to a verifier that reconnects. The test takes 7 seconds of real time.
func TestFeedWithoutLog(t *testing.T) {
	cluster := etcdtest.Start(t, 1)
	s := openTestNode(t, func(c *Config) { c.Store, c.Now = storeOf(cluster), time.Now })
	v := verify.Start(t.Context(), source{s.Node}, verify.Options{Audience: "dongne"})
	t.Cleanup(v.Close)
	testwait.Eventually(t, "the feed is complete", func() bool {
		return v.Ready() == nil && s.RevocationsAfter(0).Complete
	})
	wantError(t, "pause", cluster.Pause(0), nil)
	t.Cleanup(func() { cluster.Resume(0) })
	testwait.Eventually(t, "the feed is incomplete", func() bool { return !s.RevocationsAfter(0).Complete })
	// A verifier reconnects after 5 seconds of silence, and must not get a confirmation then. Its
	// Age, the time since the last confirmation, must therefore keep growing beyond that.
	testwait.Eventually(t, "the verifier notices", func() bool { return v.Age() > 7*time.Second })
	wantError(t, "resume", cluster.Resume(0), nil)
	testwait.Eventually(t, "the feed is complete again", func() bool { return v.Age() < 2*time.Second })
}

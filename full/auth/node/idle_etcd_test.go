package node

import (
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testserver/etcd/etcdtest"
)

// An idle node sends few requests to etcd: it polls every quietPollInterval, and catches up once a
// second.
func TestIdleRate(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		openTestNode(t, func(c *Config) { c.Store = etcd.Store })
		etcd.WantIdleRate(t, 5.2) // per second: four polls, one catch-up, and some slack
	})
}

// After a quiet period, a revocation reaches another process within 250 ms. That process then polls
// faster, so the next revocation takes at most 25 ms.
func TestRevocationDelay(t *testing.T) {
	etcd := etcdtest.StartVirtual(t)
	synctest.Test(t, func(t *testing.T) {
		a := openTestNode(t, func(c *Config) { c.Store = etcd.Store })
		b := openTestNode(t, func(c *Config) { c.Store, c.Rand = etcd.Store, newLockedRand(2) })
		first, second := a.logIn(ana), a.logIn(ana)
		time.Sleep(10*time.Second + time.Millisecond) // until just after a poll
		revoke := func(p Pair, delay time.Duration) {
			t.Helper()
			b.wantValid("before the revocation", p.Access, true)
			a.revoke(p.Refresh)
			synctest.Sleep(delay)
			b.wantValid(delay.String()+" after the revocation", p.Access, false)
		}
		revoke(first, 250*time.Millisecond)
		revoke(second, 25*time.Millisecond)
	})
}

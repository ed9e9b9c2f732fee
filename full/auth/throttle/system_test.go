//go:build system

package throttle

import (
	"math/rand/v2"
	"net/netip"
	"runtime"
	"testing"
	"time"
)

// A mutant is a Throttle with a deliberate bug. Each of the first four functions, if it is set,
// replaces the method of the same name. mapAddress and mapTime change the arguments of all methods.
type mutant struct {
	*Throttle
	check      func(t *Throttle, user string, address netip.Addr, now time.Time) time.Duration
	failed     func(t *Throttle, user string, address netip.Addr, now time.Time) time.Duration
	succeeded  func(t *Throttle, user string, address netip.Addr, now time.Time)
	dropped    func(t *Throttle, user string, address netip.Addr, now time.Time)
	mapAddress func(netip.Addr) netip.Addr
	mapTime    func(m *mutant, now time.Time) time.Time
	latest     time.Time
}

func (m *mutant) mapInputs(address netip.Addr, now time.Time) (netip.Addr, time.Time) {
	if m.mapAddress != nil {
		address = m.mapAddress(address)
	}
	if m.mapTime != nil {
		now = m.mapTime(m, now)
	}
	return address, now
}

func (m *mutant) Check(user string, address netip.Addr, now time.Time) time.Duration {
	address, now = m.mapInputs(address, now)
	if m.check != nil {
		return m.check(m.Throttle, user, address, now)
	}
	return m.Throttle.Check(user, address, now)
}

func (m *mutant) Failed(user string, address netip.Addr, now time.Time) time.Duration {
	address, now = m.mapInputs(address, now)
	if m.failed != nil {
		return m.failed(m.Throttle, user, address, now)
	}
	return m.Throttle.Failed(user, address, now)
}

func (m *mutant) Succeeded(user string, address netip.Addr, now time.Time) {
	address, now = m.mapInputs(address, now)
	if m.succeeded != nil {
		m.succeeded(m.Throttle, user, address, now)
		return
	}
	m.Throttle.Succeeded(user, address, now)
}

func (m *mutant) Dropped(user string, address netip.Addr, now time.Time) {
	address, now = m.mapInputs(address, now)
	if m.dropped != nil {
		m.dropped(m.Throttle, user, address, now)
		return
	}
	m.Throttle.Dropped(user, address, now)
}

// Each mutant must fail the property that its caughtBy field names.
func TestMutants(t *testing.T) {
	for name, m := range map[string]struct {
		mutant   mutant
		caughtBy string
	}{
		"a success clears all failures of the address": {caughtBy: "one address", mutant: mutant{
			succeeded: func(t *Throttle, user string, address netip.Addr, now time.Time) {
				t.Succeeded(user, address, now)
				if b := t.addresses.find(keysOf(user, address).address); b != nil {
					b.clearFailures()
				}
			},
		}},
		"IPv6 addresses are not grouped by /64": {caughtBy: "one address", mutant: mutant{
			mapAddress: func(a netip.Addr) netip.Addr {
				ipv6 := a.As16()
				copy(ipv6[:], ipv6[8:])
				return netip.AddrFrom16(ipv6)
			},
		}},
		"failures are not counted per user": {caughtBy: "one user", mutant: mutant{
			failed: func(t *Throttle, user string, address netip.Addr, now time.Time) time.Duration {
				wait := t.Failed(user, address, now)
				if b := t.users.find(keysOf(user, address).user); b != nil {
					b.clearFailures()
				}
				return wait
			},
		}},
		"known addresses are treated as unknown": {caughtBy: "known address", mutant: mutant{
			check: func(t *Throttle, user string, address netip.Addr, now time.Time) time.Duration {
				if k := keysOf(user, address).pair; t.known.find(k) != nil {
					t.known.remove(k)
				}
				return t.Check(user, address, now)
			},
		}},
		"a wait twice as long": {caughtBy: "capped", mutant: mutant{
			check: func(t *Throttle, user string, address netip.Addr, now time.Time) time.Duration {
				return 2 * t.Check(user, address, now)
			},
		}},
		"a clock that is set back is ignored": {caughtBy: "capped", mutant: mutant{
			mapTime: func(m *mutant, now time.Time) time.Time {
				if now.After(m.latest) {
					m.latest = now
				}
				return m.latest
			},
		}},
		"a success clears no failures": {caughtBy: "reset", mutant: mutant{
			succeeded: func(t *Throttle, user string, address netip.Addr, now time.Time) {
				t.Dropped(user, address, now)
				t.Remember(user, address, now)
			},
		}},
		"pending attempts are not counted": {caughtBy: "parallel", mutant: mutant{
			check: func(t *Throttle, user string, address netip.Addr, now time.Time) time.Duration {
				wait := t.Check(user, address, now)
				t.Dropped(user, address, now)
				return wait
			},
		}},
		"a dropped attempt counts as a failure": {caughtBy: "dropped", mutant: mutant{
			dropped: func(t *Throttle, user string, address netip.Addr, now time.Time) {
				t.Failed(user, address, now)
			},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			build := func() throttler {
				c := m.mutant
				c.Throttle = NewWithConfig(smallConfig)
				return &c
			}
			for seed := range uint64(300) {
				random := rand.New(rand.NewPCG(seed, 0))
				if properties[m.caughtBy](build, func(_ string, n int) int { return random.IntN(n) }) != nil {
					return
				}
			}
			t.Errorf("property %q did not catch the mutant", m.caughtBy)
		})
	}
}

func TestBoundedMemory(t *testing.T) {
	th := New()
	fillTables(th, 300_000)
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	if m.HeapAlloc > 80e6 {
		t.Errorf("the heap has %d bytes, want at most 80 MB", m.HeapAlloc)
	}
	runtime.KeepAlive(th)
}

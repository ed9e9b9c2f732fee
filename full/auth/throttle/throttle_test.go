package throttle

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
)

// A throttler is a Throttle or a mutant of one.
type throttler interface {
	Check(user string, address netip.Addr, now time.Time) time.Duration
	Failed(user string, address netip.Addr, now time.Time) time.Duration
	Succeeded(user string, address netip.Addr, now time.Time)
	Dropped(user string, address netip.Addr, now time.Time)
}

// A drawFunc returns a random number less than n. The label appears in failure reports.
type drawFunc func(label string, n int) int

// A property runs a random scenario and returns an error if the throttler breaks a guarantee.
type property func(newThrottler func() throttler, draw drawFunc) error

var (
	start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

	smallConfig = Config{
		Address: Limit{Free: 8, Base: time.Second, Cap: time.Minute},
		User:    Limit{Free: 4, Base: time.Second, Cap: 40 * time.Second},
		Known:   Limit{Free: 3, Base: 2 * time.Second, Cap: 30 * time.Second},
		MaxKeys: 1000,
	}
)

func newSmall() throttler { return NewWithConfig(smallConfig) }

// nthIPv4 returns the nth address in 10.0.0.0/8.
func nthIPv4(n int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
}

// ipv6InSubnet returns the address of a host in the nth /64.
func ipv6InSubnet(n, host int) netip.Addr {
	return netip.AddrFrom16([16]byte{
		0: 0x20, 1: 1, 6: byte(n >> 8), 7: byte(n), 14: byte(host >> 8), 15: byte(host),
	})
}

// checkFailureRate returns an error if any interval has more failures than the package's guarantee
// allows. That is a burst of Free + log2(Cap/Base) + 2, and two more in each period of length Cap.
func checkFailureRate(failures []time.Time, l Limit) error {
	for i := range failures {
		for j := i; j < len(failures); j++ {
			elapsed := failures[j].Sub(failures[i])
			allowed := float64(l.Free) + math.Log2(float64(l.Cap)/float64(l.Base)) + 2 +
				2*float64(elapsed)/float64(l.Cap)
			if n := float64(j - i + 1); n > allowed {
				return fmt.Errorf("%v failures in %v, want at most %.1f", n, elapsed, allowed)
			}
		}
	}
	return nil
}

// attackerPause returns a random pause for an attacker, who does not always respect the required
// wait. The pause is 0, a random time of up to twice l.Cap, or exactly the required wait.
func attackerPause(draw drawFunc, required time.Duration, l Limit) time.Duration {
	switch draw("pause", 4) {
	case 0:
		return 0
	case 1:
		return time.Duration(draw("part", 1000)) * l.Cap / 500
	default:
		return required
	}
}

// checkAddressLimit checks that guesses for many users from one /64 are throttled, even if the
// attacker logs in to their own account in between.
func checkAddressLimit(newThrottler func() throttler, draw drawFunc) error {
	t, now := newThrottler(), start
	var failures []time.Time
	for range 150 {
		user, address := fmt.Sprintf("user %d", draw("user", 200)), ipv6InSubnet(1, draw("host", 1000))
		isOwnAccount := draw("own", 3) == 0
		if isOwnAccount {
			user = "own"
		}
		wait := t.Check(user, address, now)
		switch {
		case wait > 0:
		case isOwnAccount && draw("log in", 2) == 0:
			t.Succeeded(user, address, now)
		default:
			wait = t.Failed(user, address, now)
			if !isOwnAccount {
				failures = append(failures, now)
			}
		}
		now = now.Add(attackerPause(draw, wait, smallConfig.Address))
	}
	return checkFailureRate(failures, smallConfig.Address)
}

// checkUserLimit checks that guesses for one user from many addresses are throttled.
func checkUserLimit(newThrottler func() throttler, draw drawFunc) error {
	t, now := newThrottler(), start
	var failures []time.Time
	for range 150 {
		address := nthIPv4(draw("address", 1<<20))
		wait := t.Check("owner", address, now)
		if wait == 0 {
			wait = t.Failed("owner", address, now)
			failures = append(failures, now)
		}
		now = now.Add(attackerPause(draw, wait, smallConfig.User))
	}
	return checkFailureRate(failures, smallConfig.User)
}

// checkKnownAddressNeverWaits checks that an owner never waits at a known address during two
// attacks. Attackers at other addresses guess the owner's password, and attackers at the owner's
// address guess other users' passwords.
func checkKnownAddressNeverWaits(newThrottler func() throttler, draw drawFunc) error {
	t, now := newThrottler(), start
	t.Check("owner", ipv6InSubnet(1, 1), now)
	t.Succeeded("owner", ipv6InSubnet(1, 1), now)
	for range 60 {
		for range draw("attack", 20) {
			user, address := fmt.Sprintf("user %d", draw("user", 20)), ipv6InSubnet(1, draw("host", 1000))
			if draw("elsewhere", 2) == 0 {
				user, address = "owner", nthIPv4(draw("address", 1000))
			}
			// One in ten admitted attempts never reports its outcome.
			if t.Check(user, address, now) == 0 && draw("end", 10) > 0 {
				t.Failed(user, address, now)
			}
		}
		home := ipv6InSubnet(1, draw("host of the owner", 1000))
		if wait := t.Check("owner", home, now); wait > 0 {
			return fmt.Errorf("Check at the owner's known address = %v, want 0", wait)
		}
		if draw("outcome", 2) == 0 {
			t.Succeeded("owner", home, now)
		} else {
			t.Dropped("owner", home, now)
		}
		now = now.Add(time.Duration(draw("seconds", 100)) * time.Second)
	}
	return nil
}

// checkWaitIsCapped checks that no wait exceeds the longest Cap, and that an attempt is admitted
// after a pause of that length, even if the clock jumps.
func checkWaitIsCapped(newThrottler func() throttler, draw drawFunc) error {
	t, now := newThrottler(), start
	longest := max(smallConfig.Address.Cap, smallConfig.User.Cap, smallConfig.Known.Cap)
	for range 100 {
		user, address := fmt.Sprintf("user %d", draw("user", 3)), nthIPv4(draw("address", 3))
		wait := t.Check(user, address, now)
		if wait > longest {
			return fmt.Errorf("Check = %v, want at most the longest Cap", wait)
		}
		if wait == 0 {
			switch draw("end", 6) {
			case 0:
				t.Succeeded(user, address, now)
			case 1:
				t.Dropped(user, address, now)
			case 2: // the outcome is never reported
			default:
				t.Failed(user, address, now)
			}
		}
		switch draw("clock", 20) {
		case 0:
			now = now.Add(5 * time.Minute)
		case 1:
			now = now.Add(-5 * time.Minute)
		default:
			now = now.Add(time.Duration(draw("milliseconds", 2000)) * time.Millisecond)
		}
		if draw("silence", 10) == 0 {
			t.Check("user 0", nthIPv4(0), now) // lets the throttle notice a clock jump before the pause
			now = now.Add(max(longest, PendingTimeout))
			if wait := t.Check("user 0", nthIPv4(0), now); wait > 0 {
				return fmt.Errorf("Check after a long pause = %v, want 0", wait)
			}
			t.Dropped("user 0", nthIPv4(0), now)
		}
	}
	return nil
}

// checkSuccessClearsFailures checks that a successful login restores all free failures.
func checkSuccessClearsFailures(newThrottler func() throttler, draw drawFunc) error {
	t, now := newThrottler(), start
	for range 20 {
		for range draw("failures", 12) {
			now = now.Add(t.Check("owner", nthIPv4(1), now))
			if wait := t.Check("owner", nthIPv4(1), now); wait > 0 {
				t.Dropped("owner", nthIPv4(1), now) // cancel the first Check's attempt, if it was admitted
				continue
			}
			now = now.Add(t.Failed("owner", nthIPv4(1), now))
		}
		now = now.Add(PendingTimeout)
		if wait := t.Check("owner", nthIPv4(1), now); wait > 0 {
			return fmt.Errorf("Check after the last wait has passed = %v, want 0", wait)
		}
		t.Succeeded("owner", nthIPv4(1), now)
		free := draw("free", min(smallConfig.Known.Free, smallConfig.User.Free)+1)
		for range free {
			if wait := t.Check("owner", nthIPv4(1), now); wait > 0 {
				return fmt.Errorf("Check within the free failures = %v, want 0", wait)
			}
			t.Failed("owner", nthIPv4(1), now)
		}
		// Wait just long enough for these failures to expire.
		now = now.Add(time.Duration(smallConfig.Known.Free) * smallConfig.Known.Cap)
	}
	// Once a user has logged in, their failures no longer count against the address.
	for n := range 10 * smallConfig.Address.Free {
		user := fmt.Sprintf("colleague %d", n)
		for range 2 {
			if wait := t.Check(user, nthIPv4(2), now); wait > 0 {
				return fmt.Errorf("Check(%s) = %v after other users' typos, want 0", user, wait)
			}
			t.Failed(user, nthIPv4(2), now)
		}
		if wait := t.Check(user, nthIPv4(2), now); wait > 0 {
			return fmt.Errorf("Check(%s) = %v after two failures, want 0", user, wait)
		}
		t.Succeeded(user, nthIPv4(2), now)
	}
	return nil
}

// checkConcurrentAttempts checks how many concurrent attempts are admitted. That must equal the
// number of remaining free failures, or 1 if none remain.
func checkConcurrentAttempts(newThrottler func() throttler, draw drawFunc) error {
	t, admitted := newThrottler(), 0
	earlierFailures := draw("before", smallConfig.User.Free+1)
	for n := range earlierFailures {
		t.Check("owner", nthIPv4(n), start)
		t.Failed("owner", nthIPv4(n), start)
	}
	for n := range 100 {
		if t.Check("owner", nthIPv4(1000+n), start) == 0 {
			admitted++
		}
	}
	if want := max(1, smallConfig.User.Free-earlierFailures); admitted != want {
		return fmt.Errorf("admitted %d concurrent attempts after %d failures, want %d",
			admitted, earlierFailures, want)
	}
	return nil
}

// checkDroppedHasNoEffect sends the same attempts to two throttlers. The first one also gets extra
// attempts that end with Dropped. Both must return the same waits.
func checkDroppedHasNoEffect(newThrottler func() throttler, draw drawFunc) error {
	a, b, now := newThrottler(), newThrottler(), start
	for range 100 {
		user, address := fmt.Sprintf("user %d", draw("user", 3)), nthIPv4(draw("address", 3))
		if draw("extra", 2) == 0 {
			if a.Check(user, address, now) == 0 {
				a.Dropped(user, address, now)
			}
			continue
		}
		wait := a.Check(user, address, now)
		if other := b.Check(user, address, now); wait != other {
			return fmt.Errorf("Check = %v with dropped attempts and %v without, want the same", wait, other)
		}
		if wait == 0 {
			if draw("success", 4) == 0 {
				a.Succeeded(user, address, now)
				b.Succeeded(user, address, now)
			} else {
				if x, y := a.Failed(user, address, now), b.Failed(user, address, now); x != y {
					return fmt.Errorf("Failed = %v with dropped attempts and %v without, want the same", x, y)
				}
			}
		}
		now = now.Add(attackerPause(draw, wait, smallConfig.User))
	}
	return nil
}

var properties = map[string]property{
	"one address":   checkAddressLimit,
	"one user":      checkUserLimit,
	"known address": checkKnownAddressNeverWaits,
	"capped":        checkWaitIsCapped,
	"reset":         checkSuccessClearsFailures,
	"parallel":      checkConcurrentAttempts,
	"dropped":       checkDroppedHasNoEffect,
}

func TestProperties(t *testing.T) {
	for name, check := range properties {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				draw := func(label string, n int) int { return rapid.IntRange(0, n-1).Draw(t, label) }
				if err := check(newSmall, draw); err != nil {
					t.Fatal(err)
				}
			})
			// Rapid favors small numbers, so also draw uniformly.
			for seed := range uint64(testsize.Fewer(300)) {
				random := rand.New(rand.NewPCG(seed, 0))
				if err := check(newSmall, func(_ string, n int) int { return random.IntN(n) }); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		})
	}
}

// The wait doubles with each failure after the free ones. The wait of 64 seconds occurs twice,
// because the first failure has expired when the tenth failure happens.
func TestWaitDoublesUpToCap(t *testing.T) {
	l := Limit{Free: 2, Base: time.Second, Cap: 100 * time.Second}
	// The limit per address is so loose that only the limit per user has an effect.
	th := NewWithConfig(Config{Address: Limit{Free: 100, Base: 1, Cap: 1}, User: l, Known: l, MaxKeys: 10})
	now := start
	for n, want := range []time.Duration{0, 0, 1, 2, 4, 8, 16, 32, 64, 64, 100, 100, 100} {
		want *= time.Second
		if wait := th.Check("ann", nthIPv4(n), now); wait != 0 {
			t.Fatalf("Check before failure %d = %v, want 0", n+1, wait)
		}
		if got := th.Failed("ann", nthIPv4(n), now); got != want {
			t.Errorf("failure %d: Failed = %v, want %v", n+1, got, want)
		}
		if want > 0 {
			if got := th.Check("ann", nthIPv4(99), now.Add(want-1)); got != 1 {
				t.Errorf("Check a nanosecond too early = %v, want 1ns", got)
			}
		}
		now = now.Add(want)
	}
	now = now.Add(1000 * time.Second)
	if wait := th.Check("ann", nthIPv4(1), now); wait != 0 {
		t.Errorf("Check after all failures expired = %v, want 0", wait)
	}
	if wait := th.Failed("ann", nthIPv4(1), now); wait != 0 {
		t.Errorf("Failed after all failures expired = %v, want 0", wait)
	}
}

// An attempt whose outcome is never reported counts as pending until PendingTimeout.
func TestUnreportedAttemptExpires(t *testing.T) {
	th := NewWithConfig(smallConfig)
	for n := range smallConfig.User.Free {
		if wait := th.Check("ann", nthIPv4(n), start); wait != 0 {
			t.Fatalf("Check number %d = %v, want 0", n, wait)
		}
	}
	if wait := th.Check("ann", nthIPv4(9), start.Add(PendingTimeout-1)); wait != smallConfig.User.Base {
		t.Errorf("Check before PendingTimeout = %v, want %v", wait, smallConfig.User.Base)
	}
	if wait := th.Check("ann", nthIPv4(9), start.Add(PendingTimeout)); wait != 0 {
		t.Errorf("Check at PendingTimeout = %v, want 0", wait)
	}
	// Late reports must not make the pending count negative.
	th.Dropped("ann", nthIPv4(1), start.Add(PendingTimeout))
	th.Dropped("ann", nthIPv4(1), start.Add(PendingTimeout))
	if n := len(th.users.index); n != 0 {
		t.Errorf("the table has %d users, want 0", n)
	}
}

// After a restart, an address is unknown until it is passed to Remember.
func TestRememberedAddressIsAdmittedDuringAttack(t *testing.T) {
	th := NewWithConfig(smallConfig)
	attack := func() {
		for n := range 50 {
			if th.Check("ann", nthIPv4(n), start) == 0 {
				th.Failed("ann", nthIPv4(n), start)
			}
		}
	}
	attack()
	if th.Check("ann", ipv6InSubnet(1, 1), start) == 0 {
		t.Error("Check from an unknown address during an attack = 0, want a wait")
	}
	th.Remember("ann", ipv6InSubnet(1, 1), start)
	if wait := th.Check("ann", ipv6InSubnet(1, 2), start); wait != 0 {
		t.Errorf("Check from a remembered address = %v, want 0", wait)
	}
	if th.Check("bob", ipv6InSubnet(1, 1), start) != 0 || th.Check("ann", ipv6InSubnet(2, 1), start) == 0 {
		t.Error("want no wait for another user at the remembered address, and a wait for the user at another address")
	}
}

func TestKeysGroupAddressesAndDoNotCollide(t *testing.T) {
	same := func(a, b string) bool {
		return keysOf("u", netip.MustParseAddr(a)) == keysOf("u", netip.MustParseAddr(b))
	}
	for _, pair := range [][2]string{
		{"192.0.2.1", "::ffff:192.0.2.1"}, {"2001:db8::1", "2001:db8::ffff:ffff:ffff:ffff"},
		{"fe80::1%eth0", "fe80::1"},
	} {
		if !same(pair[0], pair[1]) {
			t.Errorf("%s and %s have different keys, want the same", pair[0], pair[1])
		}
	}
	for _, pair := range [][2]string{
		{"192.0.2.1", "192.0.2.2"}, {"2001:db8::1", "2001:db8:0:1::1"}, {"0.0.0.4", "::"},
	} {
		if same(pair[0], pair[1]) {
			t.Errorf("%s and %s have the same keys, want different ones", pair[0], pair[1])
		}
	}
	seen := map[key]string{}
	for _, user := range []string{"", "a", "b", "\x00a", "\xff"} {
		for _, address := range []netip.Addr{
			{}, nthIPv4(1), ipv6InSubnet(1, 1), netip.MustParseAddr("::"), netip.MustParseAddr("0.0.0.0"),
		} {
			k := keysOf(user, address)
			for key, description := range map[key]string{
				k.pair: fmt.Sprintf("%q at %v", user, address), k.user: fmt.Sprintf("%q", user),
			} {
				if other, ok := seen[key]; ok && other != description {
					t.Errorf("%s has the same key as %s", description, other)
				}
				seen[key] = description
			}
		}
	}
}

func TestNewWithPanicsOnInvalidConfig(t *testing.T) {
	good := Default()
	for name, invalidate := range map[string]func(c *Config){
		"no free":    func(c *Config) { c.Address.Free = 0 },
		"many free":  func(c *Config) { c.Address.Free = 10_001 },
		"no base":    func(c *Config) { c.User.Base = 0 },
		"a low cap":  func(c *Config) { c.Known.Cap = c.Known.Base - 1 },
		"a high cap": func(c *Config) { c.Known.Cap = 25 * time.Hour },
		"no keys":    func(c *Config) { c.MaxKeys = 0 },
	} {
		c := good
		invalidate(&c)
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: NewWithConfig(%+v) does not panic", name, c)
				}
			}()
			NewWithConfig(c)
		}()
	}
}

// fillTables makes the given number of attempts, each with a new user and address. A quarter of
// them succeed. It returns the largest size that any table reached.
func fillTables(th *Throttle, count int) (maxKeys int) {
	now := start
	for n := range count {
		user, address := fmt.Sprintf("user %d", n), nthIPv4(n)
		if th.Check(user, address, now) != 0 {
			panic("a first attempt was not admitted")
		}
		if n%4 == 0 {
			th.Succeeded(user, address, now)
		} else {
			th.Failed(user, address, now)
		}
		now = now.Add(time.Millisecond)
		for _, t := range []*table{&th.addresses, &th.users, &th.pairs, &th.known} {
			maxKeys = max(maxKeys, len(t.index), len(t.entries)-1)
		}
	}
	return maxKeys
}

func TestTableSizeIsBounded(t *testing.T) {
	if maxKeys := fillTables(NewWithConfig(smallConfig), 3*smallConfig.MaxKeys); maxKeys != smallConfig.MaxKeys {
		t.Errorf("the largest table had %d keys, want %d", maxKeys, smallConfig.MaxKeys)
	}
}

// New keys evict idle buckets, so the tables shrink after all failures have expired.
func TestTableShrinks(t *testing.T) {
	th, now := New(), start
	for n := range 1000 {
		th.Check("user", nthIPv4(n), now)
		th.Failed(fmt.Sprint("user ", n), nthIPv4(n), now)
	}
	now = now.Add(24 * time.Hour)
	for n := range 1100 {
		user := fmt.Sprint("new ", n)
		th.Check(user, ipv6InSubnet(n, 1), now)
		th.Failed(user, ipv6InSubnet(n, 1), now)
		now = now.Add(24 * time.Hour)
	}
	for name, table := range map[string]*table{"addresses": &th.addresses, "users": &th.users, "pairs": &th.pairs} {
		if n := len(table.index); n > 2 {
			t.Errorf("the table has %d %s, want at most 2", n, name)
		}
	}
}

// Package throttle slows down password guessing without locking out the account's owner. It is
// pure: time is an argument, and results depend only on the sequence of calls. It is not safe for
// concurrent use.
//
// Call [Throttle.Check] before you verify a password. Then report the outcome with
// [Throttle.Failed], [Throttle.Succeeded] or [Throttle.Dropped].
//
// An IP address is known for a user who has logged in from it before, and unknown otherwise.
// Failures are counted in three ways:
//
//   - per address (per /64 for IPv6), across all users;
//   - per user, across all unknown addresses;
//   - per user and address, for known addresses.
//
// Each counter has a [Limit]. The first Limit.Free failures cause no wait. Each further failure
// doubles the wait before the next attempt, up to Limit.Cap. The counter drops one failure each
// time that Cap elapses. An attempt from an unknown address is delayed by the first two counters,
// the address's and the user's. An attempt from a known address is delayed only by the third
// counter.
//
// # Guarantees
//
// These guarantees apply to each process separately. They hold as long as no table of counters is
// full (see [DefaultMaxKeys]).
//
//   - An unknown address gets a burst of at most Free + log2(Cap/Base) + 2 failures across all
//     users, and then two more in each period of length Cap. Logging in to the attacker's own
//     account in between does not help, because a success clears only the failures of the same user
//     from the same address.
//   - The same formula, with the values of Config.User, limits the failures for one user from all
//     unknown addresses together. This count restarts when the user logs in from a new address.
//   - Failures from other addresses never delay an attempt from a known address. Only failures of
//     the same user from the same address do, and a success clears them. An attacker can therefore
//     lock out an owner only at addresses that the owner has never used.
//   - A wait is never longer than the longest Cap, however long an attack lasts.
//   - Attempts in progress count as failures until they finish, so concurrent attempts cannot
//     bypass the limit. After the free failures, only one attempt runs at a time.
//
// # Limitations
//
// Anyone who shares an address with the owner also uses up the owner's allowed attempts from that
// address. An owner who is under attack and uses a new address competes with the attackers for
// attempts, unless that address was passed to [Throttle.Remember].
package throttle

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"time"
)

const (
	// DefaultMaxKeys is the default number of counters in each table. A full table evicts its least
	// recently used counter. In the table of known addresses, that is the counter with the oldest
	// login. To get a counter evicted, an attacker must make this many other attempts, which are
	// throttled too.
	DefaultMaxKeys = 1 << 17

	// PendingTimeout limits how long attempts count as pending if their outcome is never reported.
	// It is measured from the start of the newest attempt.
	PendingTimeout = time.Minute

	maxFree = 10_000 // prevents overflow in sums of times
)

// A Limit sets the backoff for one counter of failures.
type Limit struct {
	Free int           // failures without a wait; 1 to 10,000
	Base time.Duration // wait after the first failure beyond Free; doubles with each further one
	Cap  time.Duration // longest wait, from Base to 24 hours; one failure expires per Cap
}

// Config holds the limits of a Throttle.
type Config struct {
	Address Limit // per address, across all users
	User    Limit // per user, across all unknown addresses
	Known   Limit // per user and address, if the user has logged in from there
	MaxKeys int   // capacity of each of the Throttle's four tables
}

// Default returns the configuration that New uses.
func Default() Config {
	return Config{
		// Many people may share an address.
		Address: Limit{Free: 100, Base: time.Second, Cap: 15 * time.Minute},
		User:    Limit{Free: 10, Base: time.Second, Cap: 15 * time.Minute},
		Known:   Limit{Free: 10, Base: time.Second, Cap: 5 * time.Minute},
		MaxKeys: DefaultMaxKeys,
	}
}

// A Throttle counts failed logins and delays further attempts. See the package documentation.
type Throttle struct {
	config Config
	epoch  time.Time // time of the first call

	// addresses counts the failures per address, across all users.
	addresses table
	// users counts the failures per user, across all unknown addresses.
	users table
	// pairs counts the failures per user and address. When the user logs in, Succeeded subtracts
	// these failures from the address's count in the addresses table.
	pairs table
	// known counts the failures per user and address, for addresses from which the user has logged
	// in. Its buckets are pinned, so they are evicted only if the table is full.
	known table
}

// New returns a Throttle with the configuration of Default.
func New() *Throttle { return NewWithConfig(Default()) }

// NewWithConfig returns a Throttle with the given configuration. It panics if c is invalid, because
// the limits are constants in the program.
func NewWithConfig(c Config) *Throttle {
	for _, l := range []Limit{c.Address, c.User, c.Known} {
		if l.Free < 1 || l.Free > maxFree || l.Base <= 0 || l.Cap < l.Base || l.Cap > 24*time.Hour {
			panic(fmt.Sprintf("throttle: invalid limit %+v", l))
		}
	}
	if c.MaxKeys < 1 {
		panic("throttle: MaxKeys is less than 1")
	}
	return &Throttle{
		config:    c,
		addresses: newTable(c.MaxKeys),
		users:     newTable(c.MaxKeys),
		pairs:     newTable(c.MaxKeys),
		known:     newTable(c.MaxKeys),
	}
}

// Check returns how long a login attempt must wait. The caller must case-fold the user's name. The
// zero Addr is treated like any other address.
//
// A result of 0 admits the attempt. Verify the password, and report the outcome with the same user
// and address. For any other result, reject the attempt without verifying the password, because the
// response would otherwise reveal whether a guess is correct.
func (t *Throttle) Check(user string, address netip.Addr, now time.Time) time.Duration {
	nowNanos, keys := t.nanos(now), keysOf(user, address)
	if b := t.known.find(keys.pair); b != nil {
		if wait := b.wait(t.config.Known, nowNanos); wait > 0 {
			return wait
		}
		b.startAttempt(nowNanos)
	} else {
		wait := max(t.addresses.wait(keys.address, t.config.Address, nowNanos),
			t.users.wait(keys.user, t.config.User, nowNanos))
		if wait > 0 {
			return wait
		}
	}
	t.addresses.touch(keys.address, nowNanos).startAttempt(nowNanos)
	t.users.touch(keys.user, nowNanos).startAttempt(nowNanos)
	return 0
}

// Failed records that an admitted attempt had the wrong password or second factor. It returns how
// long the next attempt must wait.
func (t *Throttle) Failed(user string, address netip.Addr, now time.Time) time.Duration {
	nowNanos, keys := t.nanos(now), keysOf(user, address)
	t.finishAttempt(keys, nowNanos)
	t.addresses.touch(keys.address, nowNanos).recordFailure(t.config.Address, nowNanos)
	t.pairs.touch(keys.pair, nowNanos).recordFailure(t.config.Address, nowNanos)
	if b := t.known.find(keys.pair); b != nil {
		b.recordFailure(t.config.Known, nowNanos)
		return b.wait(t.config.Known, nowNanos)
	}
	t.users.touch(keys.user, nowNanos).recordFailure(t.config.User, nowNanos)
	return max(t.addresses.wait(keys.address, t.config.Address, nowNanos),
		t.users.wait(keys.user, t.config.User, nowNanos))
}

// Succeeded records that an admitted attempt logged the user in. It clears the user's failures from
// this address, and marks the address as known. If the address was unknown, it also clears the
// user's failures from all unknown addresses, because only the owner can succeed.
func (t *Throttle) Succeeded(user string, address netip.Addr, now time.Time) {
	nowNanos, keys := t.nanos(now), keysOf(user, address)
	t.finishAttempt(keys, nowNanos)
	if b := t.pairs.find(keys.pair); b != nil {
		if addressBucket := t.addresses.find(keys.address); addressBucket != nil {
			addressBucket.subtractFailures(b, nowNanos)
		}
		t.pairs.remove(keys.pair)
		t.addresses.removeIfIdle(keys.address, nowNanos)
	}
	if b := t.known.find(keys.pair); b != nil {
		b.clearFailures()
	} else if b := t.users.find(keys.user); b != nil {
		b.clearFailures()
		t.users.removeIfIdle(keys.user, nowNanos)
	}
	t.Remember(user, address, now)
}

// Dropped cancels an admitted attempt that neither failed nor succeeded, for example because the
// workers were busy, or because the password was correct but the second factor was missing. The
// attempt is not counted, so call Dropped only if repeating it would tell the client nothing new.
// Do not call it just because the client disconnected during verification.
func (t *Throttle) Dropped(user string, address netip.Addr, now time.Time) {
	t.finishAttempt(keysOf(user, address), t.nanos(now))
}

// Remember marks an address as known for a user, without counting a login. Use it, for example, if
// the user has a session from that address that is older than this process.
func (t *Throttle) Remember(user string, address netip.Addr, now time.Time) {
	t.known.touch(keysOf(user, address).pair, t.nanos(now)).pinned = true
}

// finishAttempt removes a pending attempt from all of its counters.
func (t *Throttle) finishAttempt(keys keys, nowNanos int64) {
	if b := t.known.find(keys.pair); b != nil {
		b.finishAttempt(nowNanos)
	}
	if b := t.users.find(keys.user); b != nil {
		b.finishAttempt(nowNanos)
		t.users.removeIfIdle(keys.user, nowNanos)
	}
	if b := t.addresses.find(keys.address); b != nil {
		b.finishAttempt(nowNanos)
		t.addresses.removeIfIdle(keys.address, nowNanos)
	}
}

// nanos converts a time to nanoseconds since an origin that is a century before the first call. The
// result is therefore positive even if the clock is set back. It uses the time's monotonic clock
// reading if there is one, and the wall clock otherwise.
func (t *Throttle) nanos(now time.Time) int64 {
	const century = 100 * 365 * 24 * time.Hour
	if t.epoch.IsZero() {
		t.epoch = now
	}
	return int64(century + max(-century, min(century, now.Sub(t.epoch))))
}

// A key identifies a counter. It is an address prefix or a truncated hash, so it has a fixed size.
type key [16]byte

type keys struct{ user, address, pair key }

// keysOf returns the keys of the counters for a user, an address, and their pair.
func keysOf(user string, address netip.Addr) keys {
	var k keys
	// The first byte of an address's key is the IP version, or 0 for the zero Addr.
	address = address.Unmap()
	if address.Is4() {
		ipv4 := address.As4()
		k.address[0] = 4
		copy(k.address[1:], ipv4[:])
	} else if address.IsValid() {
		ipv6 := address.As16()
		k.address[0] = 6
		copy(k.address[1:], ipv6[:8]) // the /64 prefix, which usually belongs to one household or host
	}
	input := make([]byte, 0, len(k.address)+len(user))
	input = append(append(input, k.address[:]...), user...)
	pairHash := sha256.Sum256(input)
	// To derive the user's key, replace the address in the input with a placeholder that no real
	// address has.
	copy(input, make([]byte, len(k.address)))
	input[0] = 255
	userHash := sha256.Sum256(input)
	copy(k.pair[:], pairHash[:])
	copy(k.user[:], userHash[:])
	return k
}

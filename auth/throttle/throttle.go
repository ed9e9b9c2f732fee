// Package throttle slows down password guessing without locking out the account's owner. It is
// pure: time is an argument, and results depend only on the sequence of calls. It is not safe for
// concurrent use.
//
// Call [Throttle.Check] before you verify a password. Then report the outcome with
// [Throttle.Failed], [Throttle.Succeeded] or [Throttle.Dropped].
//
// An attempt is from an acquaintance if the user has logged in from that IP address before, and
// from a stranger otherwise. Failures are counted in three ways:
//
//   - per address (per /64 for IPv6), across all users;
//   - per user, across all strangers;
//   - per user and address, for acquaintances.
//
// Each counter has a [Limit]. The first Free failures cause no wait. Each further failure doubles
// the wait before the next attempt, up to Cap. The counter drops one failure each time that Cap
// elapses. A stranger waits for both the address's and the user's counter. An acquaintance waits
// only for its own counter.
//
// # Guarantees
//
// These guarantees apply to each process separately, while no table is full (see [MaxKeys]).
//
//   - As a stranger, one address gets a burst of at most Free + log2(Cap/Base) + 2 failures across
//     all users, and two more per Cap. Logging in to its own account in between does not help,
//     because a success clears only the failures of the same user from the same address.
//   - Between two of a user's logins from new addresses, the same bound applies to all strangers
//     together, with the user's limit.
//   - Failures from other addresses never delay an acquaintance. Only failures of the same user
//     from the same address do, and a success clears them. An attacker can therefore lock out an
//     owner only at addresses that the owner has never used.
//   - A wait is never longer than the longest Cap, however long an attack lasts.
//   - Attempts in progress count as failures until they finish, so concurrent attempts cannot
//     bypass the limit. After the free failures, only one attempt runs at a time.
//
// # Limitations
//
// Anyone who shares an address with the owner also shares the owner's allowance there. An owner who
// is under attack and uses a new address competes with the attackers, unless that address was
// passed to [Throttle.Remember].
package throttle

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"time"
)

const (
	// MaxKeys is the default of how many counts of each kind are kept. The one that was used least recently is
	// forgotten for a new one, of the acquaintances the one that logged in least recently. An attacker who wants his
	// failures forgotten needs as many others, and each of them is an attempt that he must be admitted to.
	DefaultMaxKeys = 1 << 17

	// PendingTimeout is how long attempts whose end nobody tells count after the last of them began; they are dropped then.
	PendingTimeout = time.Minute

	maxFree = 10_000 // so that no sum of times overflows
)

// Limit bounds one count of failures.
type Limit struct {
	Free int           // failures without a wait; 1 to 10,000
	Base time.Duration // wait after the first that is not free; twice as long after each more
	Cap  time.Duration // longest wait, Base to a day; and one failure is forgotten whenever as long has gone by
}

// Config is what a Throttle is made of.
type Config struct {
	Address Limit // of one address, all users
	User    Limit // of one user, all strangers
	Known   Limit // of one user from one address where he has logged in
	MaxKeys int   // of each of four kinds: addresses, users, and twice pairs of both
}

// Default is the configuration of New.
func Default() Config {
	return Config{
		Address: Limit{Free: 100, Base: time.Second, Cap: 15 * time.Minute}, // many people may share an address
		User:    Limit{Free: 10, Base: time.Second, Cap: 15 * time.Minute},
		Known:   Limit{Free: 10, Base: time.Second, Cap: 5 * time.Minute},
		MaxKeys: DefaultMaxKeys,
	}
}

// Throttle counts failures; see the package.
type Throttle struct {
	config Config
	epoch  time.Time // of the first call

	addresses table // failures of all users
	users     table // of all strangers
	pairs     table // of one user from one address, for what a success takes back
	known     table // acquaintances; their entries are never idle
}

// New returns a Throttle with the configuration of Default.
func New() *Throttle { return NewWith(Default()) }

// NewWith returns a Throttle. It panics when a limit makes no sense: limits are constants of the program.
func NewWith(c Config) *Throttle {
	for _, l := range []Limit{c.Address, c.User, c.Known} {
		if l.Free < 1 || l.Free > maxFree || l.Base <= 0 || l.Cap < l.Base || l.Cap > 24*time.Hour {
			panic(fmt.Sprintf("throttle: invalid limit %+v", l))
		}
	}
	if c.MaxKeys < 1 {
		panic("throttle: KeysMax is less than 1")
	}
	return &Throttle{config: c, addresses: newTable(c.MaxKeys), users: newTable(c.MaxKeys), pairs: newTable(c.MaxKeys),
		known: newTable(c.MaxKeys)}
}

// Check says how long an attempt to log in as user (in one spelling: fold the case first) from an address must wait. 0
// admits it: look at the password, then tell how it ended with the same user and address. Otherwise refuse it without
// looking, or the answer would tell a guesser what he waits for. The zero Addr is an address like any other.
func (t *Throttle) Check(user string, address netip.Addr, now time.Time) time.Duration {
	at, keys := t.nanos(now), keysOf(user, address)
	if b := t.known.find(keys.pair); b != nil {
		if wait := b.wait(t.config.Known, at); wait > 0 {
			return wait
		}
		b.startAttempt(at)
	} else {
		wait := max(t.addresses.wait(keys.address, t.config.Address, at), t.users.wait(keys.user, t.config.User, at))
		if wait > 0 {
			return wait
		}
	}
	t.addresses.touch(keys.address, at).startAttempt(at)
	t.users.touch(keys.user, at).startAttempt(at)
	return 0
}

// Failed tells that an admitted attempt had the wrong password, or the wrong second factor, and returns how long the next
// one must wait.
func (t *Throttle) Failed(user string, address netip.Addr, now time.Time) time.Duration {
	at, keys := t.nanos(now), keysOf(user, address)
	t.finishAttempt(keys, at)
	t.addresses.touch(keys.address, at).recordFailure(t.config.Address, at)
	t.pairs.touch(keys.pair, at).recordFailure(t.config.Address, at)
	if b := t.known.find(keys.pair); b != nil {
		b.recordFailure(t.config.Known, at)
		return b.wait(t.config.Known, at)
	}
	t.users.touch(keys.user, at).recordFailure(t.config.User, at)
	return max(t.addresses.wait(keys.address, t.config.Address, at), t.users.wait(keys.user, t.config.User, at))
}

// Succeeded tells that an admitted attempt logged the user in. It forgets the failures of the user from this address and,
// when he was never here before, those of all strangers, since no guesser gets so far; and it makes him an acquaintance
// here.
func (t *Throttle) Succeeded(user string, address netip.Addr, now time.Time) {
	at, keys := t.nanos(now), keysOf(user, address)
	t.finishAttempt(keys, at)
	if b := t.pairs.find(keys.pair); b != nil {
		if addressBucket := t.addresses.find(keys.address); addressBucket != nil {
			addressBucket.subtractFailures(b, at)
		}
		t.pairs.remove(keys.pair)
		t.addresses.removeIfIdle(keys.address, at)
	}
	if b := t.known.find(keys.pair); b != nil {
		b.clearFailures()
	} else if b := t.users.find(keys.user); b != nil {
		b.clearFailures()
		t.users.removeIfIdle(keys.user, at)
	}
	t.Remember(user, address, now)
}

// Dropped tells that an admitted attempt ended without a verdict on the password: nobody had time to look at it, or it was
// right and the second factor was not given. It is as if it had not been, so call it only when the client learned nothing
// that he could not have learned twice; a client who went away while his password was being verified is no reason.
func (t *Throttle) Dropped(user string, address netip.Addr, now time.Time) {
	t.finishAttempt(keysOf(user, address), t.nanos(now))
}

// Remember makes a user an acquaintance of an address without a log-in, say because a session of his began there before
// this process did.
func (t *Throttle) Remember(user string, address netip.Addr, now time.Time) {
	t.known.touch(keysOf(user, address).pair, t.nanos(now)).pinned = true
}

// finishAttempt ends a pending attempt in every count.
func (t *Throttle) finishAttempt(keys keys, at int64) {
	if b := t.known.find(keys.pair); b != nil {
		b.finishAttempt(at)
	}
	if b := t.users.find(keys.user); b != nil {
		b.finishAttempt(at)
		t.users.removeIfIdle(keys.user, at)
	}
	if b := t.addresses.find(keys.address); b != nil {
		b.finishAttempt(at)
		t.addresses.removeIfIdle(keys.address, at)
	}
}

// nanos is now in nanoseconds since a century before the first call, so that it is positive whatever a clock does. Both
// clocks of Go's times serve; a monotonic one does not step.
func (t *Throttle) nanos(now time.Time) int64 {
	const century = 100 * 365 * 24 * time.Hour
	if t.epoch.IsZero() {
		t.epoch = now
	}
	return int64(century + max(-century, min(century, now.Sub(t.epoch))))
}

// key is a hash of what it stands for, so that it has a bounded length.
type key [16]byte

type keys struct{ user, address, pair key }

func keysOf(user string, address netip.Addr) keys {
	var k keys
	if address = address.Unmap(); address.Is4() {
		ipv4 := address.As4()
		k.address[0] = 4
		copy(k.address[1:], ipv4[:])
	} else if address.IsValid() {
		ipv6 := address.As16()
		k.address[0] = 6
		copy(k.address[1:], ipv6[:8]) // the half that a network gives to a household or a host
	}
	input := make([]byte, 0, len(k.address)+len(user))
	input = append(append(input, k.address[:]...), user...)
	pairHash := sha256.Sum256(input)
	copy(input, make([]byte, len(k.address))) // no address begins with these bytes but the zero Addr
	input[0] = 255
	userHash := sha256.Sum256(input)
	copy(k.pair[:], pairHash[:])
	copy(k.user[:], userHash[:])
	return k
}

//go:build !cheaphash

package password

// DefaultRounds is how many rounds of PBKDF2 new hashes have.
const DefaultRounds = 600_000

//go:build !cheaphash

package password

// DefaultRounds is the default number of PBKDF2 iterations for new hashes.
const DefaultRounds = 600_000

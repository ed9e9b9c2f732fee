//go:build cheaphash

package password

// DefaultRounds protects nothing with the tag cheaphash, which is for tests that log in to a built auth. Beside a dozen busy programs a
// worker, with its low priority, needs longer for 600,000 rounds than the gateway waits.
const DefaultRounds = 10

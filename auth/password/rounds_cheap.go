//go:build cheaphash

package password

// DefaultRounds is insecurely low with the build tag cheaphash, which is only for tests that log in
// to a built auth. On a busy machine, a low-priority worker can take longer for 600,000 rounds than
// the gateway's timeout.
const DefaultRounds = 10

//go:build cheaphash

package password

// DefaultRounds is insecurely low with the build tag cheaphash, which is only for tests that log in
// to a built auth binary. With the usual 600,000 rounds, a worker on a busy machine could take
// longer than the gateway's timeout.
const DefaultRounds = 10

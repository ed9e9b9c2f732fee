//go:build race

package testsize

// Racing reports whether the race detector is on.
const Racing = true

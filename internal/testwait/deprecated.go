// Package testwait keeps a released import path working.
//
// Deprecated: Use dongne/internal/testutil/testwait.
package testwait

import (
	"testing"

	"dongne/internal/testutil/testwait"
)

// Timeout is [testwait.Timeout].
const Timeout = testwait.Timeout

// Eventually calls [testwait.Eventually].
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	testwait.Eventually(t, what, condition)
}

// Receive calls [testwait.Receive].
func Receive[T any](t testing.TB, what string, c <-chan T) T {
	t.Helper()
	return testwait.Receive(t, what, c)
}

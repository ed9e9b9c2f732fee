// Package testcheck keeps a released import path working.
//
// Deprecated: Use dongne/internal/testutil/testcheck.
package testcheck

import "dongne/internal/testutil/testcheck"

// T is [testcheck.T].
type T = testcheck.T

// NoError calls [testcheck.NoError].
func NoError(t T, err error) {
	t.Helper()
	testcheck.NoError(t, err)
}

// Package testcheck stops a test whose setup has failed.
package testcheck

import "testing"

// NoError stops the test if err is not nil. Use it for steps that the test relies on. For the call
// that is under test, write a message that names the input and the expected result.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

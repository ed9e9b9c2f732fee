// Package testcheck stops a test whose setup has failed.
package testcheck

// T is the part of testing.TB that this package uses. rapid.T implements it too.
type T interface {
	Helper()
	Fatal(...any)
}

// NoError stops the test if err is not nil. Use it for steps that the test relies on. For the call
// that is under test, write a message that names the input and the expected result.
func NoError(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

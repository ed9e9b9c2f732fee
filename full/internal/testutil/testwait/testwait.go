// Package testwait lets a test wait for something that happens in the background.
//
// Every wait has the same generous limit, so a busy machine cannot fail a test. The functions also
// work inside a testing/synctest bubble, where they use the bubble's clock. Call them from the
// goroutine that runs the test.
package testwait

import (
	"testing"
	"time"
)

// Timeout is the longest time that a test waits for anything. A test that passes never reaches it.
const Timeout = 3 * time.Minute

const maxPause = 20 * time.Millisecond

// Eventually polls condition until it returns true. It stops the test after Timeout, or as soon as
// the test has failed for another reason. description states the condition, such as "the node is
// ready".
func Eventually(t testing.TB, description string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(Timeout)
	for pause := time.Millisecond; !condition(); pause = min(pause+pause/4, maxPause) {
		if t.Failed() {
			t.Fatalf("stopped waiting until %s, because the test has failed", description)
		}
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %v waiting until %s", Timeout, description)
		}
		time.Sleep(pause)
	}
}

// Receive returns the next value from c, or the zero value if c is closed. It stops the test after
// Timeout. description names the value, such as "the first event".
func Receive[T any](t testing.TB, description string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(Timeout):
		t.Fatalf("timed out after %v waiting for %s", Timeout, description)
	}
	return value
}

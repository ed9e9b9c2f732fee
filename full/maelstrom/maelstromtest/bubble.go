package maelstromtest

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// runInBubble runs the world in a synctest bubble, which has virtual time. It returns an error if
// the run could not be completed, or if virtual time stops advancing.
func runInBubble(t *testing.T, w *world) error {
	t.Helper()
	done := make(chan struct{})
	result := make(chan error, 1)
	go func() {
		defer close(done)
		defer func() {
			// Nodes do not stop their goroutines, so some goroutines stay blocked forever, which
			// makes synctest panic. That panic is expected once the run has a result. The blocked
			// goroutines leak, but they never run again, because their clock has stopped.
			if recovered := recover(); recovered != nil && len(result) == 0 {
				panic(recovered)
			}
		}()
		synctest.Test(t, func(*testing.T) { result <- w.run() })
	}()
	const maxIdleChecks = 10 // give up after this many checks in a row find no progress
	for idleChecks, lastProgress := 0, int64(0); idleChecks < maxIdleChecks; {
		select {
		case <-done:
			return <-result
		case <-time.After(w.stallTimeout / maxIdleChecks):
		}
		if progress := w.progress.Load(); progress != lastProgress {
			idleChecks, lastProgress = 0, progress
		} else {
			idleChecks++
		}
	}
	return stallError(w.stallTimeout)
}

// stallError returns an error with the stacks of the goroutines that keep virtual time from advancing.
func stallError(stallTimeout time.Duration) error {
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	text := fmt.Sprintf("virtual time did not advance for %v. A goroutine of a node is in a busy loop, "+
		"is waiting for a lock that is never released, or is blocked on something outside the test, "+
		"such as a file, the network, or a channel created outside the node's function", stallTimeout)
	for _, stack := range blockingStacks(string(stacks)) {
		text += "\n\n" + stack
	}
	return errors.New(text)
}

const maxBlockingStacks = 3

// bubbleHeader matches the stack header of a goroutine in a bubble, and captures its state.
var bubbleHeader = regexp.MustCompile(`^goroutine \d+ \[([^\]]*), synctest bubble \d+`)

// blockingStacks returns the stacks of the goroutines that keep virtual time from advancing. These
// goroutines are in a bubble, but are not "durably blocked", which is synctest's term for waiting
// on something inside the bubble.
func blockingStacks(stacks string) (found []string) {
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		state := bubbleHeader.FindStringSubmatch(stack)
		if state == nil {
			continue
		}
		isDurable := strings.Contains(state[1], "(durable)") || strings.HasPrefix(state[1], "synctest.")
		if !isDurable && len(found) < maxBlockingStacks {
			found = append(found, strings.TrimSpace(stack))
		}
	}
	return found
}

package worker

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
)

const (
	commandName       = "worker"
	heartbeatInterval = 500 * time.Millisecond
	minProgressStep   = 0.005 // progress within a stage is reported in steps of at least this size
)

// Command is the child's main function. It is registered as a serve.Command, but only the service
// itself is meant to run it.
func Command(args []string) (exitCode int, handled bool) {
	if len(args) != 1 || args[0] != commandName {
		return 0, false
	}
	// A supervisor might send a signal to all processes of the service. If that signal stopped the
	// child, the job would be recorded as failed, and would not run again after the restart. The
	// child can ignore such signals, because the service kills the child during shutdown.
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	if err := serveRequest(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "geo worker (an internal command of the service):", err)
		return 1, true
	}
	return 0, true
}

// serveRequest reads a request from stdin, runs its job, and writes the messages to stdout.
func serveRequest(stdin io.Reader, stdout io.Writer) error {
	input := bufio.NewReader(stdin)
	line, err := input.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	var r request
	if err := json.Unmarshal(line, &r); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	if err := limitProcess(r.BudgetBytes); err != nil {
		return fmt.Errorf("set resource limits: %w", err)
	}
	LimitHeap()

	out := &sender{to: stdout}
	go func() {
		for range time.Tick(heartbeatInterval) {
			out.send(message{})
		}
	}()
	var last message
	outcome, err := runJob(context.Background(), r, input, func(stage string, share float64) {
		if stage != last.Stage || share-last.Share >= minProgressStep {
			last = message{Stage: stage, Share: share}
			out.send(last)
		}
	})
	if err == nil && r.Upload != nil {
		err = checkCapacity(outcome.result, r.CapacityBytes)
	}
	if err != nil {
		outcome = message{Error: fmt.Sprintf("%.4000s", err)}
	}
	debug.FreeOSMemory() // the service needs memory to receive the result
	outcome.Done, outcome.ResultBytes = true, len(outcome.result)
	out.send(outcome)
	return nil
}

// A sender writes messages to the service.
type sender struct {
	mu sync.Mutex
	to io.Writer
}

// send writes a message and its result. If the write fails, the service has exited, so send exits
// this process too. A child therefore does not outlive the service, even on systems that do not
// kill it automatically.
func (s *sender) send(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := json.NewEncoder(s.to).Encode(m)
	if err == nil {
		_, err = s.to.Write(m.result)
	}
	if err != nil {
		os.Exit(1)
	}
}

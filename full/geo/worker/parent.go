package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"

	"dongne/full/geo/archive"
	"dongne/full/internal/subprocess"
)

// maxCrashBytes is how much of a child's standard error is kept.
const maxCrashBytes = 16 << 10

// allocationFailure matches the messages that the Go runtime prints when it cannot get memory or a
// thread. These include output that starts with SIGSEGV, because the garbage collector does not
// check all of its own allocations, and crashes when one fails. A nil pointer dereference in our
// code does not match, because its message starts with "panic:".
var allocationFailure = regexp.MustCompile(`out of memory|cannot allocate memory|^SIGSEGV|` +
	`pthread_create failed|failed to create new OS thread`)

// runChild runs a job in a child process and returns its last message. The child has exited when
// runChild returns.
func (p Pool) runChild(ctx context.Context, r request, file io.Reader,
	progress func(stage string, share float64)) (message, error) {
	limits := measureLimits()
	r.BudgetBytes, r.CapacityBytes = limits.budgetBytes, limits.capacityBytes
	if r.BudgetBytes < minBudgetBytes {
		return message{}, budgetError(r.BudgetBytes)
	}
	reserveBytes := limits.reserveBytes
	if r.Upload == nil {
		// This job is a comparison. Anyone can request one, so it must not take memory from a
		// build. A larger reserve means that the comparison is killed first if memory runs low.
		reserveBytes += reserveBytes / 2
	}
	line, err := json.Marshal(r)
	if err != nil {
		return message{}, err
	}

	ctx, kill := context.WithCancelCause(ctx)
	defer kill(nil)
	cmd, err := p.newCommand(ctx)
	if err != nil {
		return message{}, err
	}
	var stderr headBuffer
	cmd.Stdin = io.MultiReader(bytes.NewReader(append(line, '\n')), file)
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return message{}, err
	}
	runtime.LockOSThread() // Linux kills the child when the thread that started it exits
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return message{}, fmt.Errorf("start a worker process: %w", err)
	}
	go func() {
		if awaitLowMemory(ctx, reserveBytes) {
			kill(budgetError(r.BudgetBytes))
		}
	}()

	outcome, readErr := readMessages(stdout, progress)
	stdout.Close() // If the child is still running, its next heartbeat fails, and it exits.
	exitErr := cmd.Wait()
	switch {
	case readErr == nil:
		return outcome, nil
	case ctx.Err() != nil:
		return message{}, context.Cause(ctx)
	case allocationFailure.Match(stderr.head):
		return message{}, budgetError(r.BudgetBytes)
	// A negative exit code means that a signal killed the child.
	case cmd.ProcessState.ExitCode() < 0:
		return message{}, fmt.Errorf("the worker process was stopped (%v), "+
			"probably because the system ran %w", exitErr, archive.ErrMemory)
	}
	p.Logger.Error("a worker process crashed", "error", exitErr, "stderr", string(stderr.head))
	reason, _, _ := strings.Cut(string(stderr.head), "\n")
	return message{}, fmt.Errorf("internal error: the worker process crashed (%v): %s", exitErr, reason)
}

// newCommand returns the command for a child that is killed when ctx is done.
func (p Pool) newCommand(ctx context.Context) (*exec.Cmd, error) {
	path, err := executable()
	if err != nil {
		return nil, fmt.Errorf("find geo's executable: %w", err)
	}
	cmd := exec.CommandContext(ctx, path, commandName)
	cmd.Args[0] = os.Args[0] // so that ps shows the service's name
	cmd.Env = append(os.Environ(), "TMPDIR="+p.TempDir)
	cmd.SysProcAttr = subprocess.OwnGroup()
	return cmd, nil
}

// A headBuffer keeps the first maxCrashBytes that are written to it.
type headBuffer struct{ head []byte }

// Write implements io.Writer. It never fails.
func (b *headBuffer) Write(p []byte) (int, error) {
	b.head = append(b.head, p[:min(len(p), maxCrashBytes-len(b.head))]...)
	return len(p), nil
}

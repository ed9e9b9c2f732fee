package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"time"

	"dongne/internal/serve"
	"dongne/internal/wait"
)

const (
	maxInFlightWait      = 5 * time.Second // how long requests under way keep the services from being told to end
	inFlightPollInterval = 20 * time.Millisecond
	readyPollInterval    = 50 * time.Millisecond
	backoffResetAfter    = time.Minute // a run of this length resets the restart backoff

	// maxAuthStarts is how often auth may exit before it first listens. It allows a few seconds for
	// a previous process to release its port and its files.
	maxAuthStarts = 5

	// killTimeout is the time from SIGTERM to SIGKILL. It is a little more than a service allows itself
	// to drain, so that one that is late can still log that.
	killTimeout = 17 * time.Second
)

var restartBackoff = wait.Backoff{Min: 200 * time.Millisecond, Max: 30 * time.Second}

// Supervise runs all supervisors until ctx ends, and returns when every
// program has ended; nil when all did so cleanly. The programs are told to end
// once no request is under way in the gateway but streams, which are ended by
// their services with a last event.
func Supervise(ctx context.Context, supervisors []*Supervisor) error {
	servicesCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	errs := make([]error, len(supervisors))
	var wg sync.WaitGroup
	for i, s := range supervisors {
		wg.Go(func() { errs[i] = s.Run(servicesCtx) })
	}
	<-ctx.Done()
	for start := time.Now(); time.Since(start) < maxInFlightWait; {
		time.Sleep(inFlightPollInterval) // first of all, for what has just been accepted
		if !slices.ContainsFunc(supervisors, func(s *Supervisor) bool { return s.Backend.inFlight.Load() > 0 }) {
			break
		}
	}
	stop()
	wg.Wait()
	return errors.Join(errs...)
}

// AwaitReady asks until ready returns nil, or returns the error of ctx when
// that ends first.
func AwaitReady(ctx context.Context, ready func(context.Context) error) error {
	for ctx.Err() == nil && ready(ctx) != nil {
		wait.Sleep(ctx, readyPollInterval)
	}
	return ctx.Err()
}

// A Process is one run of a service's program.
type Process interface {
	Pid() int
	// Wait returns when the process has ended and its output was passed on;
	// the error says how, nil meaning exit code 0. It is called once.
	Wait() error
	// Terminate asks the process to end (SIGTERM).
	Terminate() error
	// Kill ends the process and all of its group (SIGKILL).
	Kill() error
}

// A Supervisor keeps one service's program running.
type Supervisor struct {
	Backend *Backend
	// Start runs the program once more and tells listening the address it serves on.
	Start func(ctx context.Context, listening func(addr string)) (Process, error)
	Log   *slog.Logger
}

// Run starts the program, again after a pause whenever it ended, until ctx
// ends; then it asks the program to end and kills it when killTimeout has passed.
// It returns nil when the program ended cleanly, and only after it has ended.
//
// The other services wait for auth, so Run stops the gateway with serve.Abort if auth cannot start
// at all. Once auth has listened, the other services are running, and it is always restarted.
func (s *Supervisor) Run(ctx context.Context) error {
	// The kernel ties the program's life to this thread, see subprocess.Exec.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer s.Backend.setDown(Stopped)
	hasListened := false
	for retry := 0; ; retry++ {
		start := time.Now()
		err := s.runOnce(ctx)
		if ctx.Err() != nil {
			if err != nil && !errors.Is(err, context.Canceled) { // of Start: it did not begin any more
				return fmt.Errorf("%s: %w", s.Backend.Name, err)
			}
			return nil
		}
		if _, state := s.Backend.Address(); state == Up {
			hasListened = true
		}
		if s.Backend.Name == authName && !hasListened && retry+1 == maxAuthStarts {
			serve.Abort(ctx, fmt.Errorf("auth failed to start %d times (%v), and the other services need it; "+
				"correct the error that auth has logged", maxAuthStarts, err))
			return nil
		}
		if time.Since(start) >= backoffResetAfter {
			retry = 0
		}
		pause := restartBackoff.Jitter(retry, rand.Int64N)
		s.Backend.setDown(Restarting)
		s.Log.Error("service ended", "child", s.Backend.Name, "error", fmt.Sprint(err), "restart_in", pause.String())
		if wait.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// runOnce runs the program from start to end.
func (s *Supervisor) runOnce(ctx context.Context) error {
	process, err := s.Start(ctx, s.Backend.setListening)
	if err != nil {
		return err
	}
	s.Log.Info("service started", "child", s.Backend.Name, "pid", process.Pid())
	exited := make(chan error, 1)
	go func() { exited <- process.Wait() }()
	select {
	case err := <-exited:
		return err
	case <-ctx.Done():
	}
	if err := process.Terminate(); err != nil {
		s.Log.Warn("cannot send SIGTERM to the service", "child", s.Backend.Name, "error", err)
	}
	select {
	case err := <-exited:
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == -1 {
			return nil // by the signal itself: the program had just begun, and did not listen for it yet
		}
		return err
	case <-time.After(killTimeout):
	}
	if err := process.Kill(); err != nil {
		s.Log.Warn("cannot kill the service", "child", s.Backend.Name, "error", err)
	}
	<-exited
	return fmt.Errorf("killed because it did not exit within %v of SIGTERM", killTimeout)
}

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

	"dongne/full/internal/serve"
	"dongne/full/internal/wait"
)

const (
	maxInFlightWait      = 5 * time.Second // how long requests in flight may delay the services' SIGTERM
	inFlightPollInterval = 20 * time.Millisecond
	readyPollInterval    = 50 * time.Millisecond
	backoffResetAfter    = time.Minute // a process that ran this long resets the restart backoff

	// maxAuthStarts is the number of times that the gateway starts auth before it gives up, if auth
	// has never listened. The attempts take a few seconds, which gives a previous auth process time
	// to release its port and its files.
	maxAuthStarts = 5

	// killTimeout is the time from SIGTERM to SIGKILL. It is slightly longer than a service's own
	// drain timeout, so that the service can still log that it timed out.
	killTimeout = 17 * time.Second
)

var restartBackoff = wait.Backoff{Min: 200 * time.Millisecond, Max: 30 * time.Second}

// Supervise runs the supervisors until ctx is canceled. It then waits for the gateway's requests in
// flight, and stops the services. It does not wait for streams, which the services close with a
// final event. It returns when all services have exited, with an error if any did not exit cleanly.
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
		// Sleep first, so that requests that were just accepted are counted.
		time.Sleep(inFlightPollInterval)
		isBusy := func(s *Supervisor) bool { return s.Backend.inFlight.Load() > 0 }
		if !slices.ContainsFunc(supervisors, isBusy) {
			break
		}
	}
	stop()
	wg.Wait()
	return errors.Join(errs...)
}

// AwaitReady calls the given check repeatedly until it returns nil. It returns ctx's error if ctx
// is canceled.
func AwaitReady(ctx context.Context, ready func(context.Context) error) error {
	for ctx.Err() == nil && ready(ctx) != nil {
		wait.Sleep(ctx, readyPollInterval)
	}
	return ctx.Err()
}

// A Process is a running child process of a service.
type Process interface {
	Pid() int
	// Wait blocks until the process has exited and its output has been relayed. It returns nil for
	// exit code 0. It is called only once.
	Wait() error
	// Terminate sends SIGTERM to the process.
	Terminate() error
	// Kill sends SIGKILL to the process group.
	Kill() error
}

// A Supervisor keeps one service running.
type Supervisor struct {
	Backend *Backend
	// Start starts a new process, and calls the callback with the process's address once it
	// listens.
	Start func(ctx context.Context, listening func(addr string)) (Process, error)
	Log   *slog.Logger
}

// Run starts the service, and restarts it with backoff whenever it exits. When ctx is canceled, it
// sends SIGTERM, and SIGKILL after killTimeout. It returns once the process has exited, with an
// error if that exit was not clean.
//
// The other services wait for auth when they start. If auth fails maxAuthStarts times without ever
// listening, Run therefore stops the gateway with serve.Abort. Once auth has listened, the other
// services are running, so from then on auth is always restarted.
func (s *Supervisor) Run(ctx context.Context) error {
	// The kernel kills the child when this thread exits; see subprocess.Exec.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer s.Backend.setDown(Stopped)
	hasListened := false
	for retry := 0; ; retry++ {
		start := time.Now()
		err := s.runOnce(ctx)
		if ctx.Err() != nil {
			if err != nil && !errors.Is(err, context.Canceled) { // a canceled Start is not a failure
				return fmt.Errorf("%s: %w", s.Backend.Name, err)
			}
			return nil
		}
		if _, state := s.Backend.Address(); state == Up {
			hasListened = true
		}
		if s.Backend.Name == authName && !hasListened && retry+1 == maxAuthStarts {
			serve.Abort(ctx,
				fmt.Errorf("auth failed to start %d times (%v), and the other services need it; "+
					"correct the error that auth has logged", maxAuthStarts, err))
			return nil
		}
		if time.Since(start) >= backoffResetAfter {
			retry = 0
		}
		pause := restartBackoff.Jitter(retry, rand.Int64N)
		s.Backend.setDown(Restarting)
		s.Log.Error("service ended",
			"child", s.Backend.Name, "error", fmt.Sprint(err), "restart_in", pause.String())
		if wait.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// runOnce starts the process and waits for it to exit. It stops the process if ctx is canceled.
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
			return nil // SIGTERM killed the process before it had installed its signal handler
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

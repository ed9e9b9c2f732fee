package gateway

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve"

	"github.com/google/go-cmp/cmp"
)

// A fakeProcess records the calls of Terminate and Kill, and exits when a value is sent on exited.
type fakeProcess struct {
	ignoresTerminate bool
	exitErr          error // the result of Wait after Terminate
	exited           chan error
	calls            *[]string
}

func (p *fakeProcess) Pid() int { return 1 }

func (p *fakeProcess) Wait() error { return <-p.exited }

func (p *fakeProcess) Terminate() error {
	*p.calls = append(*p.calls, "terminate")
	if !p.ignoresTerminate {
		p.exited <- p.exitErr
	}
	return nil
}

func (p *fakeProcess) Kill() error {
	*p.calls = append(*p.calls, "kill")
	p.exited <- errors.New("signal: killed")
	return nil
}

// withSupervisor runs test with a supervisor in virtual time. It calls onStart to set up each
// process, numbered from 0. The test receives the supervised Backend, the calls so far ("start",
// "terminate" or "kill"), and a function that stops the supervisor and returns the result of Run.
func withSupervisor(t *testing.T, onStart func(n int, p *fakeProcess, listening func(string)) error,
	test func(b *Backend, calls *[]string, stop func() error)) {
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		starts := 0
		b := newTestBackend("chat", "")
		s := &Supervisor{
			Backend: b,
			Log:     slog.New(slog.DiscardHandler),
			Start: func(_ context.Context, listening func(string)) (Process, error) {
				p := &fakeProcess{exited: make(chan error, 2), calls: &calls}
				calls = append(calls, "start")
				starts++
				return p, onStart(starts-1, p, listening)
			},
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan error)
		go func() { done <- s.Run(ctx) }()
		synctest.Wait()
		test(b, &calls, func() error {
			cancel()
			return <-done
		})
	})
}

func wantState(t *testing.T, b *Backend, want State, addr string) {
	t.Helper()
	target, state := b.Address()
	got := ""
	if target != nil {
		got = target.Host
	}
	if state != want || got != addr {
		t.Errorf("the service is %s at %q, want %s at %q", state, got, want, addr)
	}
}

func TestSuperviseStopsCleanly(t *testing.T) {
	withSupervisor(t, func(_ int, _ *fakeProcess, listening func(string)) error {
		listening("127.0.0.1:1")
		return nil
	}, func(b *Backend, calls *[]string, stop func() error) {
		wantState(t, b, Up, "127.0.0.1:1")
		if err := stop(); err != nil {
			t.Errorf("Run() = %v after a clean exit, want nil", err)
		}
		wantState(t, b, Stopped, "")
		if diff := cmp.Diff([]string{"start", "terminate"}, *calls); diff != "" {
			t.Errorf("calls mismatch (-want +got):\n%s", diff)
		}
	})
}

func TestSuperviseKillsAfterDrain(t *testing.T) {
	withSupervisor(t, func(_ int, p *fakeProcess, _ func(string)) error {
		p.ignoresTerminate = true
		return nil
	}, func(b *Backend, calls *[]string, stop func() error) {
		wantState(t, b, Starting, "")
		stoppedAt := time.Now()
		err := stop()
		if err == nil || !strings.Contains(err.Error(), "chat: killed because it did not exit within 17s") {
			t.Errorf("Run() = %v, want an error that reports the kill", err)
		}
		if took := time.Since(stoppedAt); took != killTimeout {
			t.Errorf("killed after %v, want 17s", took)
		}
		if diff := cmp.Diff([]string{"start", "terminate", "kill"}, *calls); diff != "" {
			t.Errorf("calls mismatch (-want +got):\n%s", diff)
		}
	})
}

func TestSuperviseReportsABadExit(t *testing.T) {
	withSupervisor(t, func(_ int, p *fakeProcess, _ func(string)) error {
		p.exitErr = errors.New("exit status 1")
		return nil
	}, func(_ *Backend, _ *[]string, stop func() error) {
		if err := stop(); err == nil || err.Error() != "chat: exit status 1" {
			t.Errorf("Run() = %v, want an error with the exit status", err)
		}
	})
}

// A service that exits immediately is restarted with exponential backoff. A minute without an exit
// resets the backoff.
func TestSuperviseRestarts(t *testing.T) {
	var startTimes []time.Time
	var last *fakeProcess
	withSupervisor(t, func(n int, p *fakeProcess, listening func(string)) error {
		startTimes = append(startTimes, time.Now())
		last = p
		switch {
		case n < 4:
			p.exited <- errors.New("exit status 2")
		case n == 4:
			return errors.New("no such program") // counts like an immediate exit
		default:
			listening("127.0.0.1:5")
		}
		return nil
	}, func(b *Backend, _ *[]string, stop func() error) {
		wantState(t, b, Restarting, "")
		advanceTime(time.Minute)
		wantState(t, b, Up, "127.0.0.1:5")
		if len(startTimes) != 6 {
			t.Fatalf("%d starts, want 6", len(startTimes))
		}
		ceiling := restartBackoff.Min
		for i := range 5 {
			if pause := startTimes[i+1].Sub(startTimes[i]); pause < ceiling/2 || pause > ceiling {
				t.Errorf("pause %d is %v, want between %v and %v", i, pause, ceiling/2, ceiling)
			}
			ceiling *= 2
		}
		advanceTime(backoffResetAfter)
		exitedAt := time.Now()
		last.exited <- nil // an unexpected exit, although with code 0
		synctest.Wait()
		wantState(t, b, Restarting, "")
		advanceTime(restartBackoff.Min)
		pause := startTimes[len(startTimes)-1].Sub(exitedAt)
		if len(startTimes) != 7 || pause > restartBackoff.Min {
			t.Errorf("%d starts, the last %v after the exit; want 7 and at most %v",
				len(startTimes), pause, restartBackoff.Min)
		}
		if err := stop(); err != nil {
			t.Errorf("Run() = %v after a clean exit, want nil", err)
		}
	})
}

func TestSuperviseGivesUpOnlyIfAuthNeverListens(t *testing.T) {
	for _, test := range []struct {
		service   string
		listensAt int // the process listens at this start, counted from 1; 0 means never
		givesUp   bool
	}{
		{service: "auth", givesUp: true},
		{service: "auth", listensAt: 1},
		{service: "auth", listensAt: maxAuthStarts},
		{service: "pay"},
	} {
		synctest.Test(t, func(t *testing.T) {
			starts := 0
			s := &Supervisor{Backend: newTestBackend(test.service, ""), Log: slog.New(slog.DiscardHandler)}
			s.Start = func(_ context.Context, listening func(string)) (Process, error) {
				starts++
				if starts == test.listensAt {
					listening("127.0.0.1:1")
				}
				return nil, errors.New("exit status 1")
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			err := serve.Abortable(ctx, s.Run)
			gaveUp := err != nil && strings.Contains(err.Error(), "auth failed to start 5 times")
			if gaveUp != test.givesUp || gaveUp != (starts == maxAuthStarts) {
				t.Errorf("want %+v, but Run returned %v after %d starts", test, err, starts)
			}
		})
	}
}

func TestSuperviseStopsDuringBackoff(t *testing.T) {
	withSupervisor(t, func(_ int, p *fakeProcess, _ func(string)) error {
		p.exited <- errors.New("exit status 2")
		return nil
	}, func(b *Backend, calls *[]string, stop func() error) {
		if err := stop(); err != nil {
			t.Errorf("Run() = %v when stopped during the backoff, want nil", err)
		}
		wantState(t, b, Stopped, "")
		if diff := cmp.Diff([]string{"start"}, *calls); diff != "" {
			t.Errorf("calls mismatch (-want +got):\n%s", diff)
		}
	})
}

// A request in flight delays stopping the services, for at most maxInFlightWait. An open stream
// causes no delay.
func TestSuperviseWaitsForRequests(t *testing.T) {
	for _, c := range []struct {
		name        string
		requestTime time.Duration
		want        time.Duration // from the cancellation to the service's exit
	}{
		{"short", 3*inFlightPollInterval - 1, 3 * inFlightPollInterval},
		{"endless", time.Hour, maxInFlightWait},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var calls []string
				b := newTestBackend("chat", "")
				s := &Supervisor{
					Backend: b, Log: slog.New(slog.DiscardHandler),
					Start: func(context.Context, func(string)) (Process, error) {
						return &fakeProcess{exited: make(chan error, 2), calls: &calls}, nil
					},
				}
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error)
				go func() { done <- Supervise(ctx, []*Supervisor{s}) }()
				request, stream := proxyRequest{proxy: &Proxy{Backend: b}}, proxyRequest{proxy: &Proxy{Backend: b}}
				request.addInFlight()
				stream.addInFlight()
				stream.removeInFlight()
				stream.removeInFlight() // a second call has no effect
				synctest.Wait()
				cancel()
				canceledAt := time.Now()
				time.AfterFunc(c.requestTime, request.removeInFlight)
				if err := <-done; err != nil {
					t.Errorf("Supervise() = %v, want nil", err)
				}
				if took := time.Since(canceledAt); took != c.want {
					t.Errorf("Supervise returned after %v, want %v", took, c.want)
				}
				<-time.After(time.Hour) // let the request's timer fire
			})
		})
	}
}

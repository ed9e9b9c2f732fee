package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"dongne/full/bench/authserver"
	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/internal/wait"
)

const (
	slowdownGoal     = 2.0 // maximum ratio of the p99 during logins to the p99 without logins
	probeConnections = 8
	probeInterval    = 2 * time.Millisecond
)

// verifiers names the two services that the probes call. A probe is an authenticated request whose
// latency is measured. Each name is also a row of the report.
var verifiers = []string{"chat, with AUTH_URL", "auth itself"}

// runLoginsPart measures how much concurrent logins slow down authenticated requests.
func (b *bench) runLoginsPart(ctx context.Context) error {
	// Creating a user takes as long as a login, so do it once for all rounds.
	b.Step("creating %d users", b.logins)
	auth, err := b.startLoginsAuth(ctx)
	if err != nil {
		return err
	}
	auth.Stop()
	// A single measurement covers both verifiers, so Compare runs with one row, which is split into
	// two rows below. The measured figures have names such as "auth itself alone p99", where
	// "alone" means without logins and "beside" means during logins.
	results := b.Compare(ctx, b.Rounds, report.Rows(verifiers[0]), b.measureLoginBurst)
	measured := results.Rows[0]
	results.Rows = nil
	for _, name := range verifiers {
		figures := report.Figures{
			"logins/s":          measured.Median("logins/s"),
			"p99":               measured.Median(name + " alone p99"),
			"p99 during logins": measured.Median(name + " beside p99"),
		}
		ratio := figures["p99 during logins"] / figures["p99"]
		figures["p99 slowdown"] = ratio
		results.Rows = append(results.Rows,
			report.Row{Name: name, SkipReason: measured.SkipReason, Rounds: []report.Figures{figures}})
		b.Goal("p99 during logins ÷ without logins, "+name, "≤", ratio, slowdownGoal)
	}
	results.Table(b.Title("one authenticated GET every %v, without and with %d concurrent logins",
		probeInterval, b.logins),
		report.Millis("p99"), report.Millis("p99 during logins"),
		report.Number("p99 slowdown", "%.2f"), report.Number("logins/s", "%.1f"))
	return nil
}

// startLoginsAuth starts auth with one user for each client. With a shared user, auth would merge
// the clients' identical logins, and hash only one password for all of them.
func (b *bench) startLoginsAuth(ctx context.Context) (*authserver.Server, error) {
	return authserver.Start(ctx, b.authProgram, filepath.Join(b.Dir, "logins-auth"), b.logins)
}

// measureLoginBurst measures request latency first without logins, and then during concurrent
// logins.
func (b *bench) measureLoginBurst(ctx context.Context, _ int, dir string) (report.Figures, error) {
	auth, err := b.startLoginsAuth(ctx)
	if err != nil {
		return nil, err
	}
	defer auth.Stop()
	chat, err := proc.StartService(ctx, filepath.Join(dir, "chat"),
		[]string{"AUTH_URL=http://" + auth.Addr}, b.chatProgram)
	if err != nil {
		return nil, err
	}
	defer chat.Stop()
	tokens, err := auth.LogIn(ctx, 0)
	if err != nil {
		return nil, err
	}
	figures := report.Figures{}
	// probeBoth probes chat and auth at the same time, so that any other load on the machine
	// affects them equally.
	probeBoth := func(phase string) error {
		addrs := []string{chat.Addr, auth.Addr} // in the order of verifiers
		perVerifier := make([]report.Figures, 2)
		err := load.RunConcurrently(2, func(i int) (err error) {
			perVerifier[i], err = probeLatency(ctx, addrs[i], tokens, b.Duration())
			return err
		})
		for i, name := range verifiers {
			figures.Add(name+phase, perVerifier[i])
		}
		return err
	}
	if err := probeBoth(" alone "); err != nil {
		return nil, err
	}

	var succeeded atomic.Int64
	loginCtx, stopLogins := context.WithCancel(ctx)
	defer stopLogins()
	start := time.Now()
	loginsDone := make(chan error, 1)
	go func() {
		loginsDone <- load.RunClients(loginCtx, auth.Addr, b.logins, func(conn *load.HTTP, client int) error {
			return keepLoggingIn(loginCtx, conn, auth.LogInBody(client), &succeeded)
		})
	}()
	// Wait for the first successful login. By then, auth's queue of passwords to hash is full.
	for err == nil && succeeded.Load() == 0 && len(loginsDone) == 0 {
		err = wait.Sleep(ctx, probeInterval)
	}
	if succeeded.Load() == 0 {
		stopLogins()
		return nil, errors.Join(errors.New("no login succeeded during the measurement"), err, <-loginsDone)
	}
	err = probeBoth(" beside ")
	figures["logins/s"] = float64(succeeded.Load()) / time.Since(start).Seconds()
	stopLogins()
	return figures, errors.Join(err, <-loginsDone)
}

// probeLatency sends GET /whoami at a fixed rate for the duration d, over several connections, and
// returns the latency percentiles. Latency is measured from the time when a request was due, so it
// includes any wait for a free connection. Requests that are still waiting 2*d after the start are
// not sent, and their wait counts as their latency.
func probeLatency(
	ctx context.Context, addr string, tokens authserver.Tokens, d time.Duration,
) (report.Figures, error) {
	conns, err := load.DialAll(ctx, addr, probeConnections)
	if err != nil {
		return nil, err
	}
	defer conns.Close()
	start := time.Now()
	due := make(chan time.Time, d/probeInterval+1)
	go func() {
		defer close(due)
		for tick := time.Tick(probeInterval); time.Since(start) < d; {
			due <- <-tick
		}
	}()
	latencies := make([][]time.Duration, probeConnections)
	err = load.RunConcurrently(probeConnections, func(i int) error {
		for dueTime := range due {
			if time.Since(start) < 2*d {
				_, err := conns[i].Expect(http.StatusOK, "GET", "/whoami", tokens.Bearer(), nil)
				if err != nil {
					return err
				}
			}
			latencies[i] = append(latencies[i], time.Since(dueTime))
		}
		return nil
	})
	return report.Latency(slices.Concat(latencies...)), err
}

// keepLoggingIn logs in repeatedly until ctx ends. It pauses for a second after a 429 or 503.
func keepLoggingIn(ctx context.Context, conn *load.HTTP, body []byte, succeeded *atomic.Int64) error {
	for {
		status, response, err := conn.Do("POST", "/login", load.JSON, body)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case status == http.StatusOK:
			succeeded.Add(1)
		case status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests:
			if wait.Sleep(ctx, time.Second) != nil {
				return nil
			}
		default:
			return fmt.Errorf("login: status %d: %s", status, response)
		}
	}
}

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"dongne/full/bench/authserver"
	"dongne/full/bench/load"
	"dongne/full/bench/report"
	"dongne/full/internal/token/verify"
)

const revokeGoal = 100.0 // maximum p99, in ms

// runRevokePart measures how long the token of a revoked session is still accepted. The token is
// checked by a verifier that follows auth's revocation feed.
func (b *bench) runRevokePart(ctx context.Context) error {
	results := b.Compare(ctx, b.Rounds, report.Rows(dongneName), b.measureRevocations)
	title := fmt.Sprintf(
		"delay until another service rejects a revoked token, %d sessions; (min..max) in parentheses",
		b.revocationCount)
	results.Table(title, report.Millis("p50"), report.Millis("p99").WithRange())
	b.Goal("revocation p99, ms", "≤", results.Median(dongneName, "p99"), revokeGoal)
	return nil
}

func (b *bench) measureRevocations(ctx context.Context, _ int, dir string) (report.Figures, error) {
	auth, sessions, err := b.startWithSessions(ctx, dir, b.revocationCount)
	if err != nil {
		return nil, err
	}
	defer auth.Stop()
	v := verify.Start(ctx, verify.HTTP(&url.URL{Scheme: "http", Host: auth.Addr}, &http.Transport{}),
		verify.Options{Audience: "dongne"})
	defer v.Close()
	if err := auth.WaitUntil(ctx, v.Ready); err != nil {
		return nil, err
	}
	conn, err := load.DialHTTP(ctx, auth.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var latencies []time.Duration
	for _, session := range sessions {
		d, err := timeRevocation(ctx, conn, v, session)
		if err != nil {
			return nil, err
		}
		latencies = append(latencies, d)
	}
	return report.Latency(latencies), nil
}

// timeRevocation revokes a session, and returns the time until the verifier rejects its access
// token.
func timeRevocation(
	ctx context.Context, conn *load.HTTP, v *verify.Verifier, session authserver.Tokens,
) (time.Duration, error) {
	claims, err := v.Verify(session.Access)
	if err != nil {
		return 0, err
	}
	revoked := make(chan struct{})
	stop := v.AfterRevoked(claims, func() { close(revoked) })
	defer stop()
	start := time.Now()
	form := []byte("token=" + session.Refresh)
	if _, err := conn.Post("/oauth2/revoke", authserver.FormType, form); err != nil {
		return 0, err
	}
	select {
	case <-revoked:
	case <-ctx.Done():
		return 0, fmt.Errorf("the revoked session's token is still accepted after %v: %w",
			time.Since(start), ctx.Err())
	}
	d := time.Since(start)
	if _, err := v.Verify(session.Access); !errors.Is(err, verify.ErrRevoked) {
		return 0, fmt.Errorf("verify the token of a revoked session: %w", err)
	}
	return d, nil
}

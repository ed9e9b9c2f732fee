package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"dongne/full/bench/authserver"
	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

const dongneName = "dongne"

const (
	refreshGoal     = 2000.0   // minimum requests per CPU second
	introspectGoal  = 10_000.0 // minimum requests per CPU second
	sessionsPerUser = 50       // auth allows at most 100 sessions per user
)

// A session is the state of one client.
type session struct {
	authserver.Tokens
	previousRefresh string // the refresh token before the current one
}

// A request function sends a request for a session and checks the response.
type request func(s *session, conn *load.HTTP) error

// measureSessions measures one part of the benchmark, with a new auth server in each round. Each
// client has its own session. During the measurement, each client calls the step function in a
// loop. Afterwards, it calls the check function once. The goal is the minimum number of requests
// per CPU second.
func (b *bench) measureSessions(
	ctx context.Context, part, title string, goal float64, step, check request,
) error {
	results := b.Compare(ctx, b.Rounds, report.Rows(dongneName),
		func(ctx context.Context, _ int, dir string) (report.Figures, error) {
			auth, sessionTokens, err := b.startWithSessions(ctx, dir, b.clients)
			if err != nil {
				return nil, err
			}
			defer auth.Stop()
			sessions := make([]session, len(sessionTokens))
			for i, tokens := range sessionTokens {
				sessions[i].Tokens = tokens
			}
			runStep := func(conn *load.HTTP, client, _ int) error {
				return step(&sessions[client], conn)
			}
			figures, err := auth.MeasureClients(ctx, b.clients, b.Duration(), runStep)
			if err != nil {
				return nil, err
			}
			runCheck := func(conn *load.HTTP, client int) error {
				return check(&sessions[client], conn)
			}
			return figures, load.RunClients(ctx, auth.Addr, b.clients, runCheck)
		})
	results.Table(title,
		report.Integer("requests/s").Of(proc.Rate).WithRange(),
		report.Integer("per CPU s").Of(proc.PerCPU))
	b.Goal(part+" requests per CPU second", "≥", results.Median(dongneName, proc.PerCPU), goal)
	return nil
}

// startWithSessions starts an auth server and creates n sessions.
func (b *bench) startWithSessions(ctx context.Context, dir string,
	n int) (*authserver.Server, []authserver.Tokens, error) {
	auth, err := authserver.Start(ctx, b.authProgram, dir, 1+n/sessionsPerUser)
	if err != nil {
		return nil, nil, err
	}
	sessionTokens, err := auth.CreateSessions(ctx, n)
	return auth, sessionTokens, auth.StopOnError(err)
}

// runRefreshPart measures clients that each refresh their session in a loop.
func (b *bench) runRefreshPart(ctx context.Context) error {
	title := b.Title("durable refreshes, %d clients", b.clients)
	return b.measureSessions(ctx, "refresh", title, refreshGoal, (*session).refresh, (*session).checkRotated)
}

func (s *session) refresh(conn *load.HTTP) error {
	form := "grant_type=refresh_token&refresh_token=" + s.Refresh
	response, err := conn.Post("/oauth2/token", authserver.FormType, []byte(form))
	if err != nil {
		return err
	}
	var next authserver.Tokens
	err = json.Unmarshal(response, &next)
	if err != nil || next.Refresh == "" || next.Refresh == s.Refresh || next.Access == s.Access {
		return fmt.Errorf("refresh: the response has no new tokens: %s", response)
	}
	s.previousRefresh = s.Refresh
	s.Tokens = next
	return nil
}

// checkRotated verifies that the current tokens are active and the previous refresh token is not.
func (s *session) checkRotated(conn *load.HTTP) error {
	return errors.Join(checkActive(conn, s.Refresh, true), checkActive(conn, s.previousRefresh, false),
		s.introspect(conn))
}

func (s *session) introspect(conn *load.HTTP) error { return checkActive(conn, s.Access, true) }

const clientCredentials = "client_id=bench&client_secret=" + authserver.ClientSecret

// checkActive introspects a token, and returns an error unless its "active" field equals want.
func checkActive(conn *load.HTTP, token string, want bool) error {
	form := []byte(clientCredentials + "&token=" + token)
	response, err := conn.Post("/oauth2/introspect", authserver.FormType, form)
	if err == nil && strings.Contains(string(response), `"active":true`) != want {
		err = fmt.Errorf("introspect: got %s, want active to be %v", response, want)
	}
	return err
}

// runIntrospectPart measures introspections of access tokens.
func (b *bench) runIntrospectPart(ctx context.Context) error {
	title := b.Title("introspection of access tokens, %d clients", b.clients)
	return b.measureSessions(ctx, "introspect", title, introspectGoal, (*session).introspect,
		(*session).introspect)
}

package main

import (
	"testing"
	"time"

	"dongne/full/bench/authserver"
	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

func TestRunPrintsEveryGoal(t *testing.T) {
	o := options{Options: report.Options{Seconds: 0.4, Rounds: 1}, clients: 4, logins: 4, revocationCount: 4}
	reporttest.Run(t, o.run, "refresh requests per CPU second",
		"introspect requests per CPU second",
		"p99 during logins ÷ without logins, chat", "p99 during logins ÷ without logins, auth itself",
		"revocation p99")
}

// The benchmark's response checks must fail when auth returns an unexpected response.
func TestChecksDetectWrongResponses(t *testing.T) {
	dir := t.TempDir()
	program := must(proc.Build(t.Context(), dir, "dongne/full/auth"))
	auth := must(authserver.Start(t.Context(), program, dir+"/data", 1))
	defer auth.Stop()
	sessions := must(auth.CreateSessions(t.Context(), 2))
	conn := must(load.DialHTTP(t.Context(), auth.Addr))
	defer conn.Close()
	if err := checkActive(conn, sessions[0].Access, true); err != nil {
		t.Errorf("checkActive(valid token, true) = %v, want nil", err)
	}
	if checkActive(conn, sessions[0].Access, false) == nil {
		t.Error("checkActive(valid token, false) = nil, want an error")
	}
	if checkActive(conn, sessions[0].Access+"A", true) == nil {
		t.Error("checkActive(corrupt token, true) = nil, want an error")
	}
	invalid := authserver.Tokens{Access: "no.good.token"}
	if _, err := probeLatency(t.Context(), auth.Addr, invalid, 50*time.Millisecond); err == nil {
		t.Error("probeLatency with an invalid token succeeded, want an error")
	}
}

// must is for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

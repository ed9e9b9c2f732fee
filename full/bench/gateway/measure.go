package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dongne/full/bench/authserver"
	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

const (
	routePrefix = "/chat" // every proxy removes this prefix from the path
	requestPath = routePrefix + "/rooms"
	warmupTime  = time.Second
)

// measure starts a system and measures it under load. It fails if a request fails, or if the system
// does not pass checkSystem both before and after the measurement.
func measure(ctx context.Context, sys system, dir string, auth *authserver.Server, upstream string,
	o options) (report.Figures, error) {
	server, err := sys.start(ctx, dir, backends{upstream: upstream, auth: auth.Addr})
	if err != nil {
		return nil, err
	}
	defer server.Stop()
	tokens, err := auth.LogIn(ctx, 0)
	if err != nil {
		return nil, err
	}
	if err := checkSystem(ctx, sys, server, tokens); err != nil {
		return nil, err
	}
	header := ""
	if sys.name != dongneAnonymous {
		header = strings.TrimSpace(tokens.Bearer())
	}
	url := "http://" + server.Addr + requestPath
	if _, err := runWrk(ctx, url, header, o.connections, warmupTime); err != nil {
		return nil, err
	}
	var result wrkResult
	run := func() (err error) {
		result, err = runWrk(ctx, url, header, o.connections, o.Duration())
		return err
	}
	var authCPU float64
	proxyCPU, err := proc.CPUSecondsDuring(server.CPU, func() (err error) {
		authCPU, err = proc.CPUSecondsDuring(auth.CPU, run)
		return err
	})
	if err != nil {
		return nil, err
	}
	figures := report.Figures{
		"CPU/request":   (proxyCPU + authCPU) * 1e6 / result.requests,
		"share of auth": authCPU * 1e6 / result.requests,
		"requests/s":    result.requests / result.elapsed.Seconds(),
		"p99":           result.p99.Seconds() * 1e3,
	}
	return figures, checkSystem(ctx, sys, server, tokens)
}

// checkSystem returns an error if a system does not do the work that it is measured for. Every
// system must send the complete response, and forward requests without routePrefix.
func checkSystem(ctx context.Context, sys system, server *proc.Server, tokens authserver.Tokens) error {
	conn, err := load.DialHTTP(ctx, server.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	status, body, err := conn.Do("GET", requestPath, tokens.Bearer(), nil)
	if err != nil {
		return err
	}
	if status != http.StatusOK || !bytes.Equal(body, responseBody) {
		return fmt.Errorf("a request with a token got status %d and the body %q", status, body)
	}

	// The upstream responds to echoPath with the request line and the headers that it received.
	status, head, err := conn.Do("GET", routePrefix+echoPath, tokens.Bearer(), nil)
	if err != nil {
		return err
	}
	if status != http.StatusOK || !strings.HasPrefix(string(head), "GET "+echoPath+" ") {
		return fmt.Errorf("a request was not forwarded correctly: status %d, the upstream received %q",
			status, head)
	}
	if !sys.authenticates {
		return nil
	}
	if !strings.Contains(string(head), "X-Auth-Request-User: user") {
		return fmt.Errorf("the upstream did not receive the caller's identity: %q", head)
	}

	// The system must reject a request without a token, a request with only an identity header, and
	// a request whose token has a wrong signature.
	forged := authserver.Tokens{Access: tokens.Access[:len(tokens.Access)-4] + "AAAA"}
	for _, headers := range []string{"", "X-Auth-Request-User: user1\r\n", forged.Bearer()} {
		status, body, err := conn.Do("GET", routePrefix+echoPath, headers, nil)
		if err != nil {
			return err
		}
		if status != http.StatusUnauthorized {
			return fmt.Errorf("an unauthenticated request with headers %q got status %d: %q",
				headers, status, body)
		}
	}
	return nil
}

// Auth benchmarks the auth service. It has these parts, which -only selects:
//
//   - refresh: 64 clients that each refresh a session in a loop, over HTTP. Every refresh is
//     durable.
//   - introspect: 64 clients that call POST /oauth2/introspect in a loop.
//   - logins: the login rate of 100 clients, each with its own user, and how much their password
//     hashing slows down authenticated requests to chat and to auth itself.
//   - revoke: the delay from revoking a session until a verifier in another process rejects its
//     token.
//
// Every part checks the responses. Each refresh must return new tokens, and must invalidate the
// previous refresh token. Introspection must report valid tokens as active, and no valid token may
// be rejected.
//
// The servers run as child processes on loopback, with empty data directories. A CPU second is a
// second of auth's user and system time.
//
// To run it, use "go run ./auth" in the bench directory. It stops when -budget runs out, and lists
// the measurements that it had no time for. The exit code is nonzero if anything fails.
package main

import (
	"context"
	"flag"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// options are the flags.
type options struct {
	report.Options
	clients         int
	logins          int
	revocationCount int
}

func main() {
	var o options
	// The arguments are the default of -seconds and the names of the parts.
	o.Register(3, "refresh", "introspect", "logins", "revoke")
	flag.IntVar(&o.clients, "clients", 64, "number of clients in the refresh and introspect parts")
	flag.IntVar(&o.logins, "logins", 100, "number of concurrent logins in the logins part")
	flag.IntVar(&o.revocationCount, "ends", 200,
		"number of sessions to revoke, one at a time, in the revoke part")
	flag.Parse()
	report.Main("auth", o.Options, o.run)
}

// A bench holds the state of one benchmark run.
type bench struct {
	*report.Report
	options
	authProgram string
	chatProgram string
}

func (o options) run(ctx context.Context, r *report.Report) (err error) {
	b := &bench{Report: r, options: o}
	r.Step("building auth and chat")
	b.authProgram, err = proc.Build(ctx, r.Dir, "dongne/full/auth")
	if err != nil {
		return err
	}
	b.chatProgram, err = proc.Build(ctx, r.Dir, "dongne/full/chat")
	if err != nil {
		return err
	}
	// The numbers are weights, which decide each part's share of the time budget.
	r.Part("refresh", 3, b.runRefreshPart)
	r.Part("introspect", 3, b.runIntrospectPart)
	r.Part("revoke", 3, b.runRevokePart)
	r.Part("logins", 9, b.runLoginsPart)
	return r.Run(ctx, o.Options)
}

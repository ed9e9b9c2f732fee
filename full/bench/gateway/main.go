// Gateway benchmarks the gateway against nginx, and prints the ratios. It measures the cost of a GET
// request with a token and a 200-byte response. These systems take turns within one run:
//
//   - dongne's gateway, which verifies tokens itself, with and without a token.
//   - nginx with auth_request to the auth service, and without authentication.
//
// The load comes from wrk, with one thread. Each connection waits for a response before it sends
// the next request, so the request rates and percentiles describe a saturated proxy. The upstream
// is a minimal server in this process. All proxies reuse their connections to the upstream and to
// auth. The gateway and nginx write an access log to a file, and auth does not. The gateway
// also sends its log lines to the upstream, which stands in for the logs service.
//
// The CPU time per request is the user and system time of all processes of the proxy and of auth,
// divided by the number of requests. Before and after each measurement, the benchmark checks that
// an authenticating proxy rejects requests without a valid token, and passes the caller's identity
// to the upstream.
//
// Install wrk and nginx from Debian. wrk is required, and nginx is skipped if it is not installed.
//
// To run it, use "go run ./gateway" in the bench directory. It stops when -budget runs out, and
// lists the measurements that it had no time for. The exit code is nonzero if anything fails.
package main

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/bench/authserver"
	"dongne/full/bench/report"
)

// The goals are upper limits for the gateway's CPU time per request. All except cpuGoalMicros are
// ratios to the CPU time of nginx. "Bare" means without authentication.
const (
	cpuGoalMicros = 55.0
	nginxAuthGoal = 0.7
	nginxBareGoal = 5.0
)

// options holds the flags.
type options struct {
	report.Options
	connections int
	systems     string
}

func main() {
	var o options
	// By default, each measurement takes 5 seconds.
	o.Register(5)
	flag.IntVar(&o.connections, "connections", 64, "number of connections that wrk opens")
	flag.StringVar(&o.systems, "only", "",
		"comma-separated name prefixes of the systems to measure, such as ours,nginx; "+
			"if unset, all are measured")
	flag.Parse()
	report.Main("gateway", o.Options, o.run)
}

// run measures the selected systems and prints the results. If a system fails, its row shows the
// error, and run returns that error after measuring the other systems.
func (o options) run(ctx context.Context, r *report.Report) error {
	r.Step("building the gateway and auth")
	systems, authProgram, err := findSystems(ctx, r.Dir)
	if err != nil {
		return err
	}
	systems = slices.DeleteFunc(systems, func(s system) bool { return !o.selects(s.name) })
	if len(systems) == 0 {
		return fmt.Errorf("-only: %q matches no system; use ours or nginx", o.systems)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	upstream, err := startUpstream(ctx)
	if err != nil {
		return err
	}
	auth, err := authserver.Start(ctx, authProgram, filepath.Join(r.Dir, "auth"), 1)
	if err != nil {
		return err
	}
	defer auth.Stop()
	var rows []report.Row
	for _, sys := range systems {
		rows = append(rows, report.Row{Name: sys.name, SkipReason: sys.skipReason})
	}
	measureRow := func(ctx context.Context, i int, dir string) (report.Figures, error) {
		return measure(ctx, systems[i], dir, auth, upstream, o)
	}
	o.print(r, r.Compare(ctx, o.Rounds, rows, measureRow))
	return r.Finish()
}

// selects reports whether -only includes the named system.
func (o options) selects(name string) bool {
	for prefix := range strings.SplitSeq(o.systems, ",") {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// print prints the table, and compares the results with the goals.
func (o options) print(r *report.Report, results report.Results) {
	const cpuFigure, ratioFigure = "CPU/request", "÷ nginx + auth_request"
	if reference := results.Median(nginxAuth, cpuFigure); reference > 0 {
		for _, row := range results.Rows {
			row.Set(ratioFigure, row.Median(cpuFigure)/reference)
		}
	}
	results.Table(
		o.Title("GET with a token and a %d-byte response, %d connections", responseBytes, o.connections),
		report.Number(cpuFigure, "%.1f µs").WithRange(),
		report.Number("share of auth", "%.1f µs"),
		report.Number(ratioFigure, "%.2f"),
		report.Integer("requests/s").WithRange(),
		report.Millis("p99"))

	goal := func(label, peer string, limit float64) {
		r.Goal("CPU per request ÷ "+label, "≤", results.Ratio(dongne, peer, cpuFigure), limit)
	}
	r.Goal("CPU per request, µs", "≤", results.Median(dongne, cpuFigure), cpuGoalMicros)
	goal("nginx + auth_request", nginxAuth, nginxAuthGoal)
	goal("nginx without authentication", nginxBare, nginxBareGoal)
}

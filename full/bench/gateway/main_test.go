package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/bench/authserver"
	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/bench/report/reporttest"
)

const wrkText = `Running 1s test @ http://127.0.0.1:1/
  1 threads and 64 connections
  Thread Stats   Avg      Stdev     Max   +/- Stdev
    Latency     2.10ms    1.02ms  14.11ms   79.11%
    Req/Sec    30.11k     2.01k   33.10k    70.00%
  Latency Distribution
     50%    1.88ms
     75%  900.00us
     90%    3.33ms
     99%    5.43ms
  30000 requests in 1.50s, 3.00MB read
Requests/sec:  20000.00
Transfer/sec:      2.00MB
`

func TestParseWrk(t *testing.T) {
	got, err := parseWrk(wrkText)
	want := wrkResult{requests: 30000, elapsed: 1500 * time.Millisecond, p99: 5430 * time.Microsecond}
	if err != nil || got != want {
		t.Errorf("parseWrk = %+v, %v; want %+v", got, err, want)
	}
	for _, text := range []string{
		"",
		strings.Replace(wrkText, "99%", "98%", 1), // no 99th percentile
		strings.Replace(wrkText, "30000 requests", "0 requests", 1),
		wrkText + "  Non-2xx or 3xx responses: 7\n",
		wrkText + "  Socket errors: connect 0, read 1, write 0, timeout 0\n",
	} {
		if got, err := parseWrk(text); err == nil {
			t.Errorf("parseWrk(%q) = %+v, want an error", text, got)
		}
	}
}

// skipWithoutPrograms skips the test if wrk or nginx is missing, except in CI, which requires both.
func skipWithoutPrograms(t *testing.T) {
	t.Helper()
	for _, program := range []string{"wrk", "nginx"} {
		if _, err := exec.LookPath(program); err != nil && os.Getenv("CI") == "" {
			t.Skip("apt-get install " + program)
		}
	}
}

func TestComparePrintsEveryGoal(t *testing.T) {
	skipWithoutPrograms(t)
	o := options{Options: report.Options{Seconds: 1, Rounds: 1}, connections: 8}
	reporttest.Run(t, o.run, "CPU per request, µs: ", "CPU per request ÷ nginx + auth_request: ",
		"CPU per request ÷ nginx without authentication: ")
}

func TestMeasureRejectsBrokenProxies(t *testing.T) {
	skipWithoutPrograms(t)
	ctx := t.Context()
	dir := t.TempDir()
	systems, authProgram, err := findSystems(ctx, dir)
	if err != nil {
		t.Fatal(err)
	}
	upstream := must(startUpstream(ctx))
	auth := must(authserver.Start(ctx, authProgram, filepath.Join(dir, "auth"), 1))
	defer auth.Stop()
	starters := map[string]starter{}
	for _, sys := range systems {
		starters[sys.name] = sys.start
	}
	wrongUpstream := func(ctx context.Context, dir string, addrs backends) (*proc.Server, error) {
		return starters[dongne](ctx, dir, backends{upstream: addrs.auth, auth: addrs.auth})
	}

	o := options{Options: report.Options{Seconds: 1}, connections: 1}
	for _, test := range []struct {
		name    string
		start   starter
		wantErr string
	}{
		{"admits anonymous callers", starters[dongneAnonymous], "got status 200"},
		{"has the wrong upstream", wrongUpstream, "a request with a token got status 404"},
		{"ignores the path", startNginx("rewrite ^ /rooms break;"), "not forwarded"},
		{"sends no identity", starters[nginxBare], "did not receive the caller's identity"},
	} {
		sys := system{name: test.name, authenticates: true, start: test.start}
		_, err := measure(ctx, sys, t.TempDir(), auth, upstream, o)
		if err == nil || !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("measure of a proxy that %s: error %v, want one with %q", test.name, err, test.wantErr)
		}
	}
}

// must returns value, and panics if err is not nil. Use it for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

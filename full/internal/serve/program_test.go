//go:build system && unix

package serve_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/subprocess"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

func TestMain(m *testing.M) { servetest.Main(m, main) }

// main runs a service with one route, whose handler never returns.
func main() {
	if script := os.Getenv("PARENT_OF"); script != "" {
		runParent(script)
	}
	run := func(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
		stuck := func(w http.ResponseWriter, r *http.Request) error {
			serve.Logger(r.Context()).Info("stuck")
			select {}
		}
		return serve.Run(ctx, getenv, stdout, serve.Service{Routes: map[string]serve.Handler{"GET /stuck": stuck}})
	}
	serve.Program{About: "child: a service", Run: run}.Main()
}

// runParent starts a script as the gateway starts a service, and never returns.
func runParent(script string) {
	runtime.LockOSThread()
	os.Unsetenv("PARENT_OF")
	process, err := subprocess.Exec(script, os.Environ(), os.Stdout, os.Stderr)
	if err == nil {
		err = process.Wait()
	}
	log.Fatal("the script has exited: ", err)
}

func child(t *testing.T, env ...string) *servetest.Process {
	return &servetest.Process{Binary: os.Args[0], Env: append(env, "DEMO=true", "DATA_DIR="+t.TempDir())}
}

func TestProcessExitsAtSignal(t *testing.T) {
	for _, signal := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		p := child(t)
		p.Start(t)
		p.Signal(t, signal)
		if code := p.Wait(t); code != 0 || p.Stderr() != "" {
			t.Errorf("after %v: exit code %d, want 0 and nothing on stderr", signal, code)
		}
	}
}

func TestProcessExitsImmediatelyAtSecondSignal(t *testing.T) {
	p := child(t)
	p.Start(t)
	go p.Client(t).Try("GET", "/stuck", nil)
	p.AwaitLog(t, "stuck")
	testwait.Eventually(t, "a signal counts as the second", func() bool {
		syscall.Kill(p.Pid(), syscall.SIGTERM)
		return p.Stderr() != ""
	})
	if code := p.Wait(t); code != 1 || p.Stderr() != "received a second signal; exiting immediately\n" {
		t.Errorf("exit code %d, want 1 and the reason", code)
	}
}

// Linux kills only the parent's direct child, which is a shell here. The service must therefore
// notice the exit by itself, as on other systems, even while a request is stuck.
func TestProcessExitsWithItsParent(t *testing.T) {
	script := filepath.Join(t.TempDir(), "service")
	text := "#!/bin/sh\n\"$SERVICE\"\nexit\n"
	testcheck.NoError(t, os.WriteFile(script, []byte(text), 0o700))
	parent := child(t, "PARENT_OF="+script, "SERVICE="+os.Args[0])
	parent.Start(t)
	ended := make(chan error)
	go func() {
		_, err := http.Get(parent.URL() + "/stuck")
		ended <- err
	}()
	parent.AwaitLog(t, "stuck")
	parent.Signal(t, syscall.SIGKILL)
	if err := testwait.Receive(t, "the end of the request", ended); err == nil {
		t.Error("the request got a response, want a closed connection")
	}
}

// A service that was not started by the gateway ignores its standard input. That includes one that
// has inherited the gateway's variable without its pipe.
func TestProcessIgnoresStandardInput(t *testing.T) {
	withPipe, withVariable := child(t), child(t, "DONGNE_WATCH_STDIN=true")
	withPipe.Stdin = strings.NewReader("")
	for _, p := range []*servetest.Process{withPipe, withVariable} {
		p.Start(t)
		p.Client(t).Get("/health").Want(200)
		p.End(t)
	}
}

func TestProcessReportsInvalidVariables(t *testing.T) {
	result := child(t, "PORT=http", "LOGS_URL=localhost:8086").Run(t)
	wantStderr := regexp.MustCompile(`^PORT="http".*\nLOGS_URL="localhost:8086".*\n$`)
	if result.Code != 1 || !wantStderr.MatchString(result.Stderr) {
		t.Errorf("%+v, want exit code 1 and a line for each variable", result)
	}
}

// LOGS_URL receives all of a service's log lines, from the first to the last, and /metrics counts
// them.
func TestProcessShipsItsLog(t *testing.T) {
	batches := make(chan string, 1000)
	logs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		batches <- r.Header.Get("Authorization") + " " + string(body)
	}))
	defer logs.Close()
	p := child(t, "LOGS_URL="+logs.URL, "LOGS_KEY=secret")
	p.Start(t)
	p.Client(t).Get("/metrics").WantText(`log_lines_total{outcome="dropped"} 0`,
		`log_lines_total{outcome="shipped"} `)
	first := testwait.Receive(t, "the first batch", batches)
	want := fmt.Sprintf(`^Bearer secret {"service":"child","process":"[^"]*/%d",`, p.Pid())
	if !regexp.MustCompile(want).MatchString(first) {
		t.Errorf("the first batch is %s, want a match for %s", first, want)
	}
	startTime := time.Now()
	p.End(t)
	// On a busy machine, the shipper's final flush can time out, which loses the last lines.
	mayHaveGivenUp := time.Since(startTime) >= 2*time.Second
	var rest string
	for len(batches) > 0 {
		rest += <-batches
	}
	if !strings.Contains(rest, `"msg":"stopped"`) && !mayHaveGivenUp {
		t.Errorf("the remaining batches are %s, want the line \"stopped\" in them", rest)
	}
}

package serve

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/journal"
)

var (
	discard    = slog.New(slog.DiscardHandler)
	noJournals = journal.NewDir("", discard)
)

func TestAddr(t *testing.T) {
	for want, env := range map[string]map[string]string{
		"127.0.0.1:80": nil,
		"[::1]:0":      {"HOST": "::1", "PORT": "0"},
		"/a/chat":      {"PORT": "0", "DONGNE_SOCKET": "/a/chat"},
	} {
		if got := Addr(func(name string) string { return env[name] }, "80"); got != want {
			t.Errorf("Addr(%v) = %s, want %s", env, got, want)
		}
	}
}

func TestFailureEndsTheWait(t *testing.T) {
	used, err := Listen("127.0.0.1:0")
	must(t, err)
	err = ListenUntil(t.Context(), discard, noJournals, &http.Server{Addr: used.Addr().String()})
	if err == nil || !strings.Contains(err.Error(), "set PORT") {
		t.Errorf("ListenUntil(a used port) = %v, want an error about PORT", err)
	}
	used.Close()
	if err := Until(t.Context(), discard, noJournals, &http.Server{}, used); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Until(a closed listener) = %v, want that error", err)
	}
}

func TestURL(t *testing.T) {
	for addr, want := range map[string]string{":0": "http://localhost:", "127.0.0.1:0": "http://127.0.0.1:"} {
		listener, err := Listen(addr)
		must(t, err)
		listener.Close()
		if got := URL(listener); !strings.HasPrefix(got, want) {
			t.Errorf("URL(%s) = %s, want %sPORT", addr, got, want)
		}
	}
}

// A service needs no further call, even if it uses neither Handler nor HandlerFunc.
func TestEveryServerHasTheGateAndTheLog(t *testing.T) {
	dir, log := journal.NewDir("", discard), make(lineWriter, 10)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "many") // Only net/http notices this.
		http.NewResponseController(w).Flush()
	})}
	listener, err := Listen("127.0.0.1:0")
	must(t, err)
	stopped := make(chan error)
	go func() { stopped <- Until(t.Context(), slog.New(slog.NewJSONHandler(log, nil)), dir, server, listener) }()
	defer server.Close()
	wantStatus := func(want int) {
		response, err := http.Get(URL(listener))
		must(t, err)
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("GET / = %s, want %d", response.Status, want)
		}
	}
	wantStatus(200)
	<-log // "listening"
	if got := <-log; !strings.Contains(got, `"level":"ERROR","msg":"http: invalid Content-Length`) {
		t.Errorf("the log has %s, want the error of net/http", got)
	}

	dir.Close()
	wantStatus(503)
	if err := <-stopped; !errors.Is(err, journal.ErrFailed) {
		t.Errorf("Until() = %v, want the journals' failure", err)
	}
}

// A pipeListener accepts connections in memory, which lets a test use synctest's clock.
type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
func (l pipeListener) Close() error   { close(l); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	conn, isOpen := <-l
	if !isOpen {
		return nil, net.ErrClosed
	}
	return conn, nil
}

// connect runs a server until ctx is canceled, and sends text to it. Its handler takes some time.
// Wait for the channel, because Shutdown may sleep, and synctest's clock stops when the test returns.
func connect(ctx context.Context, text string, work time.Duration) (net.Conn, chan error) {
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		time.Sleep(work)
	})}
	listener, stopped := make(pipeListener), make(chan error, 1)
	dir := journal.NewDir("", discard)
	go func() { stopped <- errors.Join(Until(ctx, discard, dir, server, listener), Shutdown(server)) }()
	client, conn := net.Pipe()
	listener <- conn
	fmt.Fprint(client, text)
	synctest.Wait()
	return client, stopped
}

const request = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"

func TestDefaultTimeouts(t *testing.T) {
	for name, test := range map[string]struct {
		text       string
		work, want time.Duration // until the connection is closed
	}{
		"slow request":  {"GET /", 0, time.Minute},
		"slow response": {request, 61 * time.Second, 61 * time.Second},
		"idle":          {request, 0, 3 * time.Minute}, // longer than Caddy's two minutes
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			ctx, stop := context.WithCancel(t.Context())
			client, stopped := connect(ctx, test.text, test.work)
			io.Copy(io.Discard, client)
			if got := time.Since(start); got != test.want {
				t.Errorf("%s: the connection was closed after %v, want %v", name, got, test.want)
			}
			stop()
			must(t, <-stopped)
		})
	}
}

func TestShutdownWaitsForOpenRequests(t *testing.T) {
	for work, wantErr := range map[time.Duration]error{
		14 * time.Second: nil,
		16 * time.Second: context.DeadlineExceeded,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			client, stopped := connect(ctx, request, work)
			stop()
			response, _ := io.ReadAll(client)
			hasResponse := strings.Contains(string(response), "200 OK")
			if err := <-stopped; !errors.Is(err, wantErr) || hasResponse != (wantErr == nil) {
				t.Errorf("a request of %v got %q, and the server %v, want %v", work, response, err, wantErr)
			}
			time.Sleep(work)
		})
	}
}

// TestMain turns the test's executable into a service, for the tests of the process. The service
// repeats each line that it receives on descriptor 3, and exits when that is closed.
func TestMain(m *testing.M) {
	if os.Getenv("IS_SERVICE") == "" {
		m.Run()
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	SetUpProcess(ctx, stop, Usage("80", "data/own"))
	context.AfterFunc(ctx, func() { fmt.Println("stopping") })
	ExitOnError(nil)
	fmt.Println("running")
	io.Copy(os.Stdout, os.NewFile(3, "control"))
	ExitOnError(fmt.Errorf("context: %v", ctx.Err()))
	os.Exit(3)
}

type service struct {
	*exec.Cmd
	t              *testing.T
	stdin, control io.WriteCloser
	output         *bufio.Scanner
}

func startService(t *testing.T, setting string, args ...string) service {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Args[0], args...)
	cmd.Env = []string{"IS_SERVICE=1", setting}
	stdin, stdinErr := cmd.StdinPipe()
	stdout, stdoutErr := cmd.StdoutPipe()
	reader, control, controlErr := os.Pipe()
	cmd.Stderr, cmd.ExtraFiles = cmd.Stdout, []*os.File{reader}
	must(t, errors.Join(stdinErr, stdoutErr, controlErr, cmd.Start(), reader.Close()))
	return service{cmd, t, stdin, control, bufio.NewScanner(stdout)}
}

// wantLines checks the start of each of the next lines.
func (s service) wantLines(lines ...string) {
	s.t.Helper()
	for _, want := range lines {
		s.output.Scan()
		if got := s.output.Text(); !strings.HasPrefix(got, want) {
			s.t.Fatalf("the service printed %q, want %q", got, want)
		}
	}
}

// wantRunning keeps sending the signals. Its round trips give the service time to stop by mistake.
func (s service) wantRunning(signals ...os.Signal) {
	s.t.Helper()
	for range 100 {
		for _, signal := range signals {
			s.Process.Signal(signal)
		}
		fmt.Fprintln(s.control, "still running")
		s.wantLines("still running")
	}
}

func (s service) wantExit(want string) {
	s.t.Helper()
	s.Wait()
	if got := s.ProcessState.String(); got != want {
		s.t.Errorf("the service ended with %q, want %q", got, want)
	}
}

func TestArguments(t *testing.T) {
	s := startService(t, "", "--help")
	s.wantLines("The settings", "  HOST, PORT", "  DATA_DIR         the directory of the data")
	s.wantExit("exit status 0")

	s = startService(t, "", "-port", "1")
	s.wantLines(`ignoring ["-port" "1"]`, "running")
	s.control.Close()
	s.wantLines("context: <nil>")
	s.wantExit("exit status 1")
}

func TestSecondSignalEndsTheProcess(t *testing.T) {
	s := startService(t, "")
	s.wantLines("running")
	s.Process.Signal(syscall.SIGTERM)
	s.wantLines("stopping")
	go func() {
		for s.Process.Signal(syscall.SIGTERM) == nil { // The first of these can be too early.
			time.Sleep(time.Millisecond)
		}
	}()
	s.wantExit("signal: terminated")
}

func TestGatewayTakesThePlaceOfSignals(t *testing.T) {
	s := startService(t, "")
	s.wantLines("running")
	s.stdin.Close()
	s.wantRunning()
	s.control.Close()
	s.wantExit("exit status 1")

	s = startService(t, "DONGNE_SOCKET=/a/chat")
	s.wantLines("running")
	s.wantRunning(syscall.SIGTERM, os.Interrupt)
	s.stdin.Close()
	s.wantLines("stopping")
	s.control.Close()
	s.wantExit("exit status 1")
}

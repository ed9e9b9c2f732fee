// Package dynamodb runs dynalite, a DynamoDB that keeps its tables on disk, on the loopback interface: for tests and for the harness. It
// checks requests as Amazon's does, but no signatures.
package dynamodb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"dongne/internal/subprocess"
)

const (
	startsMax    = 5 // attempts to find a free port
	pollInterval = 20 * time.Millisecond
	askTimeout   = 500 * time.Millisecond // of one question
	outputWait   = time.Second            // how long the output of an ended process is still read
)

// Find returns the path of dynalite, or an error that says how to get it.
func Find() (string, error) {
	path, err := exec.LookPath("dynalite")
	if err != nil {
		return "", errors.New("dynamodb: no program named dynalite is in PATH (npm install -g dynalite)")
	}
	return path, nil
}

// Config says what Start starts.
type Config struct {
	Dir    string    // where it keeps its tables
	Tables []string  // that it makes, with the keys of a log
	Output io.Writer // of its own log; nil discards it
}

// Server is a running dynalite. Its methods may be called by any number of goroutines.
type Server struct {
	program, dir, addr string
	output             io.Writer
	client             *http.Client

	mu    sync.Mutex
	group subprocess.Group // guarded by mu
	done  chan struct{}    // closed when the process is gone, nil before the first; guarded by mu
}

// Start starts it, and returns when it has the tables. ctx bounds the start alone.
func Start(ctx context.Context, config Config) (*Server, error) {
	program, err := Find()
	if err != nil {
		return nil, err
	}
	s := &Server{program: program, dir: filepath.Join(config.Dir, "dynalite"), output: config.Output,
		client: &http.Client{Timeout: askTimeout, Transport: &http.Transport{DisableKeepAlives: true}}}
	for range startsMax {
		var addrs []string
		if addrs, err = subprocess.FreeAddrs(1); err != nil { // dynalite takes port 0 for none
			return nil, err
		}
		s.addr = addrs[0]
		if err = s.Launch(); err == nil {
			err = s.Await(ctx)
		}
		if !errors.Is(err, errEnded) { // somebody may have taken the port
			break
		}
	}
	for _, table := range config.Tables {
		if err == nil {
			err = s.makeTable(ctx, table)
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("dynamodb: start: %w", err), s.Close())
	}
	return s, nil
}

// Addr is where it listens: "host:port".
func (s *Server) Addr() string { return s.addr }

// Launch starts the process on the same data and port, and does not wait until it answers. One that runs is killed first.
func (s *Server) Launch() error {
	if err := s.Kill(); err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(s.addr)
	cmd := exec.Command(s.program, "--host", host, "--port", port, "--path", s.dir, "--createTableMs", "0")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // where node is
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = s.output, s.output, outputWait
	done, started := make(chan struct{}), make(chan error, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	go func() {
		runtime.LockOSThread() // the kernel ends the process with the thread that started it
		defer runtime.UnlockOSThread()
		var err error
		s.group, err = subprocess.Start(cmd) // mu is held until started is read
		started <- err
		if err == nil {
			cmd.Wait() // however it ends
			close(done)
		}
	}()
	err := <-started
	if err == nil {
		s.done = done
	}
	return err
}

var errEnded = errors.New("dynalite ended")

// Await returns when it answers, or has ended.
func (s *Server) Await(ctx context.Context) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		s.mu.Lock()
		done := s.done
		s.mu.Unlock()
		if r, err := s.client.Get("http://" + s.addr); err == nil { // it says "healthy"
			r.Body.Close()
			return nil
		}
		select {
		case <-ticker.C:
		case <-done:
			return errEnded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// makeTable makes a table with the keys of a log.
func (s *Server) makeTable(ctx context.Context, name string) error {
	body := fmt.Sprintf(`{"TableName":%q,"BillingMode":"PAY_PER_REQUEST",
		"AttributeDefinitions":[{"AttributeName":"log","AttributeType":"S"},{"AttributeName":"item","AttributeType":"S"}],
		"KeySchema":[{"AttributeName":"log","KeyType":"HASH"},{"AttributeName":"item","KeyType":"RANGE"}]}`, name)
	if _, err := s.call(ctx, "CreateTable", body); err != nil {
		return fmt.Errorf("create table %s: %w", name, err)
	}
	return s.awaitTable(ctx, name)
}

// awaitTable returns when a table is active. CreateTable responds while the table is still
// CREATING, and until that ends, reads and writes fail as if it did not exist.
func (s *Server) awaitTable(ctx context.Context, name string) error {
	for {
		text, err := s.call(ctx, "DescribeTable", fmt.Sprintf(`{"TableName":%q}`, name))
		var described struct{ Table struct{ TableStatus string } }
		if err == nil {
			err = json.Unmarshal(text, &described)
		}
		if err != nil {
			return fmt.Errorf("describe table %s: %w", name, err)
		}
		if described.Table.TableStatus == "ACTIVE" {
			return nil
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// call sends one request of DynamoDB's API and returns the response body. It fails unless the
// status is 200.
func (s *Server) call(ctx context.Context, action, body string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.addr, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "DynamoDB_20120810."+action)
	r.Header.Set("X-Amz-Date", "20200101T000000Z")
	// dynalite checks only that these parts are present.
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=none, SignedHeaders=none, Signature=none")
	response, err := (&http.Client{Transport: s.client.Transport}).Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return text, err
}

// Kill ends the process by SIGKILL, and returns when it is gone. It is no error if there is none.
func (s *Server) Kill() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done == nil {
		return nil
	}
	select {
	case <-s.done:
	default:
		if err := s.group.Signal(syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("dynamodb: kill: %w", err)
		}
		<-s.done
	}
	s.done = nil
	return nil
}

// Pause stops the process by SIGSTOP: connections stay open and nothing answers. Resume lets it go on.
func (s *Server) Pause() error  { return s.signal(subprocess.Stop) }
func (s *Server) Resume() error { return s.signal(subprocess.Continue) }

func (s *Server) signal(signal syscall.Signal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done == nil {
		return errors.New("dynamodb: it does not run")
	}
	return s.group.Signal(signal)
}

// Close ends it.
func (s *Server) Close() error { return s.Kill() }

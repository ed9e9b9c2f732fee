// Package s3test runs a real S3 server (versitygw) for tests. The server verifies every signature.
// A proxy in front of it counts requests. On demand, the proxy also adds latency, or injects
// network and server faults at a given rate. A seeded random source decides which requests fail.
// Start with [Run], and see [Fault] for the list of faults.
//
// The server evaluates If-None-Match: * and If-Match under a lock, so exactly one of several
// concurrent writers wins and the rest get 412. As in Amazon S3, If-Match on a missing object
// returns 404 NoSuchKey. The server never returns 409, so the proxy injects that response.
package s3test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/testserver/daemon"
)

const (
	bucket                       = "logs"
	accessKeyID, secretAccessKey = "test", "test-secret"
	startTimeout                 = 60 * time.Second // generous, for busy machines
)

// Find returns the path of the versitygw executable, or an error that explains how to install it.
func Find() (string, error) {
	if path, err := exec.LookPath("versitygw"); err == nil {
		return path, nil
	}
	if out, err := exec.Command("go", "env", "GOPATH").Output(); err == nil {
		path := filepath.Join(strings.TrimSpace(string(out)), "bin", "versitygw")
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", errors.New("s3test: versitygw is not installed " +
		"(go install github.com/versity/versitygw/cmd/versitygw@v1.12.0)")
}

// Server is a running S3 server and its proxy. It is safe for concurrent use.
type Server struct {
	dir      string // contains the server's socket
	process  daemon.Process
	backend  http.Transport
	proxy    *http.Server
	listener net.Listener
	closing  chan struct{}

	mu              sync.Mutex // guards the following fields
	faultRate       float64
	faults          []Fault
	rng             *rand.Rand
	delay           time.Duration
	counts          Counts
	lastListReplies map[string]reply
}

// Run starts a server with its data in a temporary directory, and stops it when the test ends.
func Run(t testing.TB, seed uint64) *Server {
	t.Helper()
	s, err := Start(t.Context(), t.TempDir(), seed)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Start starts a server that stores its bucket in dataDir, and waits until it accepts connections.
// ctx limits only the startup.
func Start(ctx context.Context, dataDir string, seed uint64) (*Server, error) {
	program, err := Find()
	if err != nil {
		return nil, err
	}
	// The server treats each subdirectory of dataDir as a bucket.
	if err := os.MkdirAll(filepath.Join(dataDir, bucket), 0o700); err != nil {
		return nil, err
	}
	// The socket gets its own directory, because the path of a test's directory can exceed the
	// length limit for socket paths.
	dir, err := os.MkdirTemp("", "s3")
	if err != nil {
		return nil, err
	}
	socket := filepath.Join(dir, "s3.sock")
	s := &Server{
		dir:             dir,
		closing:         make(chan struct{}),
		rng:             rand.New(rand.NewPCG(seed, 0)),
		lastListReplies: map[string]reply{},
		counts:          Counts{Requests: map[string]int{}, Faults: map[Fault]int{}},
	}
	s.backend.DisableCompression = true
	s.backend.MaxIdleConnsPerHost = 64
	s.backend.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	s.process.Path = program
	s.process.Args = []string{
		"--port", socket, "--access", accessKeyID, "--secret", secretAccessKey,
		"--keep-alive", "--quiet", "posix", dataDir,
	}
	if err := s.process.Launch(); err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	s.listener, err = net.Listen("tcp", "127.0.0.1:0")
	if err == nil {
		s.proxy = &http.Server{Handler: s}
		go s.proxy.Serve(s.listener)
		err = s.awaitReady(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("s3test: start: %w", err), s.Close())
	}
	return s, nil
}

// awaitReady blocks until the server accepts connections.
func (s *Server) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return daemon.Poll(ctx, func() (bool, error) {
		c, err := s.backend.DialContext(ctx, "", "")
		if err != nil {
			return false, s.process.Err()
		}
		return true, c.Close()
	})
}

// Close stops the server. It does not delete the data.
func (s *Server) Close() error {
	close(s.closing)
	var err error
	if s.proxy != nil {
		err = s.proxy.Close()
	}
	s.backend.CloseIdleConnections()
	return errors.Join(err, s.process.Kill(), os.RemoveAll(s.dir))
}

// Spec returns the URL of the server's bucket, in the form that bucket.Open and the environment
// variable STORAGE accept. The given options, such as "&timeout=300ms", are appended to the URL's
// query.
func (s *Server) Spec(options string) string {
	return "s3://" + bucket + "?endpoint=http://" + s.listener.Addr().String() + options
}

// Environ returns the credentials as environment variables for a child process.
func (s *Server) Environ() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + accessKeyID, "AWS_SECRET_ACCESS_KEY=" + secretAccessKey}
}

// Getenv returns the value of a credential variable, or "" for any other name.
func (s *Server) Getenv(name string) string {
	return map[string]string{"AWS_ACCESS_KEY_ID": accessKeyID, "AWS_SECRET_ACCESS_KEY": secretAccessKey}[name]
}

// Package dynamodb runs dynalite on the loopback interface, for tests and for the harness. Dynalite
// is an implementation of DynamoDB that stores its tables on disk. It validates requests as
// Amazon's service does, but does not verify their signatures. Start with [Start].
package dynamodb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/testserver/daemon"
)

const healthTimeout = 500 * time.Millisecond

// Find returns the path of dynalite, or an error that says how to get it.
func Find() (string, error) {
	path, err := exec.LookPath("dynalite")
	if err != nil {
		return "", errors.New("dynalite is not in PATH; install it with npm install -g dynalite")
	}
	return path, nil
}

// Config configures a server.
type Config struct {
	Dir    string    // the directory for the server's data
	Tables []string  // the tables to create, with the key schema of a shared log
	Output io.Writer // receives the server's log; nil discards it
}

// Server is a running dynalite. After a Kill, call Launch to start it again with the same data and
// port.
type Server struct {
	daemon.Process
	addr   string
	client *http.Client
}

// Start starts dynalite and returns when its tables exist. ctx limits only the start.
func Start(ctx context.Context, config Config) (*Server, error) {
	program, err := Find()
	if err != nil {
		return nil, err
	}
	s := &Server{
		Process: daemon.Process{Path: program, Output: config.Output},
		client:  &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
	}
	err = s.startOnFreePort(ctx, filepath.Join(config.Dir, "dynalite"))
	for _, table := range config.Tables {
		if err == nil {
			err = s.createTable(ctx, table)
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("dynamodb: start: %w", err), s.Close())
	}
	return s, nil
}

func (s *Server) startOnFreePort(ctx context.Context, dir string) error {
	addrs, err := subprocess.ReserveAddrs(1) // dynalite cannot pick a port: it treats 0 as unset
	if err != nil {
		return err
	}
	s.addr = addrs[0]
	host, port, _ := net.SplitHostPort(s.addr)
	s.Args = []string{"--host", host, "--port", port, "--path", dir, "--createTableMs", "0"}
	if err := s.Launch(); err != nil {
		return err
	}
	return s.Await(ctx)
}

// Addr returns the server's address, as host:port.
func (s *Server) Addr() string { return s.addr }

// Await waits until the server responds. It fails if the server exits.
func (s *Server) Await(ctx context.Context) error {
	return daemon.Poll(ctx, func() (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, healthTimeout)
		defer cancel()
		return s.call(ctx, "ListTables", "{}", nil) == nil, s.Err()
	})
}

// createTable creates a table with the key schema of a shared log, and waits until the table is
// active. Until then, reads and writes fail as if the table did not exist.
func (s *Server) createTable(ctx context.Context, name string) error {
	request := fmt.Sprintf(`{"TableName":%q,"BillingMode":"PAY_PER_REQUEST",
		"AttributeDefinitions":[{"AttributeName":"log","AttributeType":"S"},{"AttributeName":"item","AttributeType":"S"}],
		"KeySchema":[{"AttributeName":"log","KeyType":"HASH"},{"AttributeName":"item","KeyType":"RANGE"}]}`, name)
	if err := s.call(ctx, "CreateTable", request, nil); err != nil {
		return fmt.Errorf("create table %s: %w", name, err)
	}
	return daemon.Poll(ctx, func() (bool, error) {
		var described struct{ Table struct{ TableStatus string } }
		err := s.call(ctx, "DescribeTable", fmt.Sprintf(`{"TableName":%q}`, name), &described)
		return described.Table.TableStatus == "ACTIVE", err
	})
}

// call sends one request of DynamoDB's API.
func (s *Server) call(ctx context.Context, action, request string, response any) error {
	return daemon.Post(ctx, s.client, "http://"+s.addr, http.Header{
		"Content-Type": {"application/x-amz-json-1.0"},
		"X-Amz-Target": {"DynamoDB_20120810." + action},
		"X-Amz-Date":   {"20200101T000000Z"},
		// dynalite checks only that these parts are present.
		"Authorization": {"AWS4-HMAC-SHA256 Credential=none, SignedHeaders=none, Signature=none"},
	}, json.RawMessage(request), response)
}

// Close kills the server.
func (s *Server) Close() error { return s.Kill() }

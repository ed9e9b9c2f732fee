package proc

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"dongne/full/bench/load"
)

// Server is a process that accepts connections.
type Server struct {
	*Process
	Addr     string
	Debug    string  // address of net/http/pprof; empty if the server has none
	Dir      string  // data directory
	Database *Server // measured and stopped with the server; may be nil
	Shutdown func()  // if set, Stop calls it instead of signaling the process
}

// Stop stops the server and its database.
func (s *Server) Stop() {
	if s.Shutdown != nil {
		s.Shutdown()
	} else {
		s.Process.Stop()
	}
	if s.Database != nil {
		s.Database.Stop()
	}
}

// Serve starts a command and waits until the process accepts connections at addr. If Serve fails,
// no process is left running.
func Serve(ctx context.Context, addr string, env []string, command ...string) (*Server, error) {
	p, err := Start(env, command[0], command[1:]...)
	if err != nil {
		return nil, err
	}
	s := &Server{Process: p, Addr: addr}
	return s, s.StopOnError(p.WaitUntil(ctx, func() error {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return err
	}))
}

// StopOnError returns err, and stops the server if err is not nil.
func (s *Server) StopOnError(err error) error {
	if err != nil {
		s.Stop()
	}
	return err
}

// Launch starts a dongne service on free ports, with its data in dir, and waits until it accepts
// connections. The service runs without the other services. It does not log requests, because the
// systems that it is compared with do not log them either. Unless env sets AUTH_URL, it is a demo,
// which trusts the X-User header. The variables in env override these defaults.
func Launch(ctx context.Context, dir string, env []string, command ...string) (*Server, error) {
	addrs, ports, err := FreeAddrs(2)
	if err != nil {
		return nil, err
	}
	hasAuth := slices.ContainsFunc(env, func(s string) bool { return strings.HasPrefix(s, "AUTH_URL=") })
	defaults := []string{"HOST=127.0.0.1", "PORT=" + ports[0], "DEBUG_ADDR=" + addrs[1],
		"DATA_DIR=" + dir, "STORE=file", "LOG_LEVEL=warn", "DEMO=" + strconv.FormatBool(!hasAuth),
		"AUTH_URL=", "LOGS_URL=", "PEERS=", "OTEL_EXPORTER_OTLP_ENDPOINT="}
	s, err := Serve(ctx, addrs[0], append(defaults, env...), command...)
	if err != nil {
		return nil, err
	}
	s.Debug, s.Dir = addrs[1], dir
	return s, nil
}

// StartService calls Launch, and then waits until /ready succeeds.
func StartService(ctx context.Context, dir string, env []string, command ...string) (*Server, error) {
	s, err := Launch(ctx, dir, env, command...)
	if err != nil {
		return nil, err
	}
	return s, s.StopOnError(s.WaitUntil(ctx, func() error {
		_, err := load.Get(ctx, s.Addr, "/ready")
		return err
	}))
}

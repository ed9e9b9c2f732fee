package serve

import (
	"context"
	"errors"
	"expvar"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync"
	"time"

	"dongne/full/internal/wait"
)

// Run serves a service on HOST:PORT until ctx is canceled. With PORT=0 it picks a free port, and the
// log line "listening" has the address.
//
// Run shuts down in this order:
//
//  1. GET /ready starts to return 503.
//  2. The listener is closed.
//  3. The channels from Draining are closed, so that streams finish.
//  4. Requests in flight get 15 seconds to finish, and are then canceled.
//
// Run waits for the handlers, so the caller can defer closing the resources that they use. A
// handler can outlive Run only if it ignores the cancellation. Run returns an error if the service
// cannot start or accept connections, or if requests had to be canceled.
func Run(ctx context.Context, getenv func(string) string, stdout io.Writer, service Service) error {
	s, err := NewServer(getenv, stdout, service)
	if err != nil {
		return err
	}
	return s.Run(ctx)
}

// Run listens and serves requests, as the function [Run] describes.
func (s *Server) Run(ctx context.Context) error {
	defer s.close()
	listener, err := net.Listen("tcp", s.config.addr)
	if err != nil {
		return fmt.Errorf("cannot listen on HOST and PORT: %w", err)
	}
	addr := listener.Addr().String()
	if s.service.Listener != nil {
		listener, err = s.service.Listener(listener)
		if err != nil {
			return err
		}
	}
	closeDebug, err := s.listenDebug()
	if err != nil {
		listener.Close()
		return err
	}
	defer closeDebug()

	srv := s.newHTTPServer()
	serveErr := make(chan error, 1)
	go func() { serveErr <- srv.Serve(listener) }()
	s.logListening(ctx, addr)
	s.notify("READY=1")
	select {
	case err = <-serveErr:
		err = fmt.Errorf("serve: accept: %w", err)
	case <-ctx.Done():
	}
	return errors.Join(err, s.shutdown(srv))
}

// logListening logs the address. It ignores LOG_LEVEL, because a parent process may be waiting for
// this line.
func (s *Server) logListening(ctx context.Context, addr string) {
	scheme := "http"
	if s.service.Secure {
		scheme = "https"
	}
	line := slog.NewRecord(time.Now(), slog.LevelInfo, "listening", 0)
	line.Add("addr", addr, "url", scheme+"://"+addr, "name", s.service.Name)
	s.log.Handler().Handle(ctx, line)
}

// newHTTPServer returns the http.Server for s.
//
// net/http rejects some requests before it calls a handler, so they cannot get a problem response.
// It sends a plain-text 400 for a malformed request and a plain-text 431 for a header far over the
// limit, and it closes the connection if the header times out. It also sends that 431 for a header
// with more than 500 fields.
func (s *Server) newHTTPServer() *http.Server {
	srv := &http.Server{
		Handler:           s,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		// net/http rejects a header above MaxHeaderBytes with a plain-text error. This limit is
		// twice our own, so that a header that is only somewhat too large reaches checkRequest,
		// which responds with a 431 problem.
		MaxHeaderBytes: 2 * maxHeaderBytes,
		ErrorLog:       slog.NewLogLogger(s.log.Handler(), slog.LevelWarn),
		BaseContext:    func(net.Listener) context.Context { return s.requestCtx },
		// In HTTP/2, WriteTimeout only resets the stream, and a client that has stopped reading
		// never sees the reset. WriteByteTimeout closes that client's connection.
		HTTP2:     &http.HTTP2Config{WriteByteTimeout: writeTimeout},
		Protocols: new(http.Protocols),
	}
	srv.Protocols.SetHTTP1(true)
	srv.Protocols.SetHTTP2(true)
	srv.Protocols.SetUnencryptedHTTP2(s.service.PlainHTTP2)
	// Browsers open connections before they need them. Shutdown would wait 5 seconds for such an
	// unused connection, so track these connections and close them at shutdown.
	var unused sync.Map
	srv.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateNew {
			unused.Store(c, nil)
		} else if state != http.StateIdle {
			unused.Delete(c)
		}
	}
	// This function runs after the listener is closed, so the clients of the closed streams
	// reconnect to another node and not to this one.
	srv.RegisterOnShutdown(func() {
		s.startDraining()
		for c := range unused.Range {
			c.(net.Conn).Close()
		}
	})
	return srv
}

// shutdown stops srv in the order that Run describes. It returns an error if it canceled requests.
func (s *Server) shutdown(srv *http.Server) error {
	s.stopping.Store(true)
	s.notify("STOPPING=1")
	s.log.Info("draining", "requests", len(s.requestSlots), "streams", len(s.streamSlots))
	drained := s.waitIdle(srv, drainTimeout)
	if drained {
		s.log.Info("stopped")
		return nil
	}
	canceled := s.countRunning()
	s.cancelRequests() // handlers that respect their context now respond with 503
	drained = s.waitIdle(srv, cancelTimeout)
	if !drained {
		srv.Close()
		s.waitIdle(srv, cancelTimeout)
	}
	if canceled == 0 { // the remaining connections had not sent a complete request
		s.log.Info("stopped")
		return nil
	}
	s.log.Error("stopped", "cut", canceled)
	return fmt.Errorf("serve: shutdown timed out after %v; canceled %d requests", drainTimeout, canceled)
}

// waitIdle shuts down srv and waits until no connection is active and all handlers have returned,
// including the handlers of hijacked connections. It returns false if that takes longer than
// timeout.
func (s *Server) waitIdle(srv *http.Server, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	err := srv.Shutdown(ctx)
	for err == nil && s.countRunning() > 0 { // Shutdown ignores hijacked connections
		err = wait.Sleep(ctx, time.Millisecond)
	}
	return err == nil
}

// countRunning returns the number of handlers that are running.
func (s *Server) countRunning() int {
	return len(s.requestSlots) + len(s.streamSlots) + len(s.builtinSlots)
}

// listenDebug serves pprof and expvar on a separate listener if DEBUG_ADDR is set. The returned
// function closes that listener.
func (s *Server) listenDebug() (stop func(), err error) {
	if s.config.debugAddr == "" {
		return func() {}, nil
	}
	listener, err := net.Listen("tcp", s.config.debugAddr)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on DEBUG_ADDR: %w", err)
	}
	srv := &http.Server{Handler: debugHandler(), ReadHeaderTimeout: headerTimeout}
	var serving sync.WaitGroup
	serving.Go(func() { srv.Serve(listener) })
	s.log.Info("debug listening", "addr", listener.Addr().String())
	return func() {
		srv.Close()
		serving.Wait()
	}, nil
}

// debugHandler returns the handler for DEBUG_ADDR. To prevent DNS rebinding, it rejects requests
// whose Host is not a loopback name.
func debugHandler() http.Handler {
	mux := http.NewServeMux()
	// These patterns have no method, because go tool pprof sends POST to /symbol.
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	mux.Handle("GET /debug/vars", expvar.Handler())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLoopbackHost(r.Host) {
			http.Error(w, "Host must be a loopback name such as localhost", http.StatusMisdirectedRequest)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

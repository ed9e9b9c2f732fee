package gateway

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"time"
)

// logsName is the service that all log lines go to.
const logsName = "logs"

// startLogsProxy starts a local proxy through which the gateway and the supervised services send
// their log lines to the logs service. The proxy breaks a cycle: auth needs the address of the logs
// service when it starts, but the logs service cannot start before auth.
func (d *Development) startLogsProxy(logs *Backend) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	discard := log.New(io.Discard, "", 0)
	mux := http.NewServeMux()
	mux.Handle("POST /ingest", &httputil.ReverseProxy{
		Rewrite:   func(*httputil.ProxyRequest) {}, // the Backend fills in the current address
		Transport: logs,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.WriteHeader(http.StatusServiceUnavailable)
		},
		ErrorLog: discard,
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second, ErrorLog: discard}
	go server.Serve(listener) // returns when closeLogs is called
	d.closeLogs = server.Close
	d.LogsURL = &url.URL{Scheme: "http", Host: listener.Addr().String()}
	d.LogsKey = cmp.Or(d.LogsKey, rand.Text())
	return nil
}

// Supervise runs the services until ctx is canceled. The logs service is stopped last, so that it
// receives the other services' final lines.
func (d *Development) Supervise(ctx context.Context) error {
	i := slices.IndexFunc(d.supervisors, func(s *Supervisor) bool { return s.Backend.Name == logsName })
	if i < 0 {
		return Supervise(ctx, d.supervisors)
	}
	logsCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	logsErr := make(chan error, 1)
	go func() { logsErr <- Supervise(logsCtx, d.supervisors[i:i+1]) }()
	err := Supervise(ctx, slices.Concat(d.supervisors[:i], d.supervisors[i+1:]))
	if d.shipper != nil {
		d.shipper.Close()
	}
	stop()
	return errors.Join(err, <-logsErr)
}

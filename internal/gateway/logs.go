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

// openLogs makes the address by which the services that are started here, and the gateway, send their lines to logs. It is one
// of the gateway's own, as auth must know it before logs can listen, which in turn must know where auth is.
func (d *Development) openLogs(logs *Backend) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	discard := log.New(io.Discard, "", 0)
	mux := http.NewServeMux()
	mux.Handle("POST /ingest", &httputil.ReverseProxy{
		Rewrite:      func(*httputil.ProxyRequest) {}, // the transport knows where to
		Transport:    logs,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusServiceUnavailable) },
		ErrorLog:     discard,
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second, ErrorLog: discard}
	go server.Serve(listener) // until it is closed
	d.closeLogs = server.Close
	d.LogsURL, d.LogsKey = &url.URL{Scheme: "http", Host: listener.Addr().String()}, cmp.Or(d.LogsKey, rand.Text())
	return nil
}

// Supervise runs the services until ctx ends. Logs ends last, so that it gets the others' last lines.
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

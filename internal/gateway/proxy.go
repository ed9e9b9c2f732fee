package gateway

import (
	"context"
	"errors"
	"io"
	"log"
	"log/slog"
	"math"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"dongne/internal/serve"
)

// maxSilence is how long a service may take to respond, including the upload, and then to continue
// its body. A stream has no such limit, because it ends with its token.
const maxSilence = time.Minute

// userHeader matches X-User and nginx's equivalent in each spelling that a service could read as
// them. For example, Python's WSGI servers give X-User and X_User the same name.
var userHeader = regexp.MustCompile(`(?i)^x[\W_](auth[\W_]request[\W_])?user$`)

// unprintable matches a value of Upgrade that ReverseProxy would treat as a service's failure.
var unprintable = regexp.MustCompile(`[^ -~]`)

// Forward passes a request to a service, as the given user. The user is empty on a public route.
// Even if the client leaves, Forward waits for the response to start. Otherwise a client could
// escape its limits, and queue any amount of work in a service.
func (g *Gateway) Forward(w http.ResponseWriter, r *http.Request, service, user string) error {
	if isAmbiguous(r.URL.EscapedPath()) {
		return errPath
	}
	if r.Method == "CONNECT" || unprintable.MatchString(r.Header.Get("Upgrade")) {
		return serve.Errorf(400, "request-invalid", "the method or the header Upgrade is invalid")
	}
	// Metrics and profiles stay available, because they may show why a service was switched off.
	prefix := "/" + service
	isMonitoring := r.URL.Path == prefix+"/metrics" || strings.HasPrefix(r.URL.Path, prefix+"/debug/")
	if err := g.CheckOn(service); err != nil && !isMonitoring {
		return err
	}
	if err := g.limitAttempts(w, r); err != nil {
		return err
	}
	if service == "logs" && user == g.Admin && !isWrite(r.Method) && !isMonitoring {
		if err := g.sendAudit(); err != nil { // A search must find every earlier write.
			return err
		}
	}
	SetBodyLimit(r, math.MaxInt64) // The proxy keeps no body, and each service has its own limit.
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Context()))
	defer cancel(nil)
	// The extra second lets a stalled body fail first, because that is not the service's fault.
	silence := time.AfterFunc(maxSilence+time.Second, func() { cancel(os.ErrDeadlineExceeded) })
	defer silence.Stop()
	var failure error
	proxy := &httputil.ReverseProxy{
		// With Director instead of Rewrite, a client could remove the user by sending
		// "Connection: X-User". See the documentation of httputil.ReverseProxy.
		Rewrite: func(request *httputil.ProxyRequest) { g.rewrite(request, service, user) },
		ModifyResponse: func(response *http.Response) error {
			silence.Stop()
			response.Header.Del("X-Auth-Valid") // It would show how often other users log out.
			if route := response.Header.Get(serve.RouteHeader); route != "" {
				serve.SetRoute(w, strings.Replace(route, "/", prefix+"/", 1))
			}
			response.Header.Del(serve.RouteHeader)
			switch control := http.NewResponseController(w); {
			case response.StatusCode == http.StatusSwitchingProtocols:
				go g.watchStream(r, service, user, func() {
					cancel(nil)
					control.SetWriteDeadline(time.Now()) // The client may not be reading.
				})
			case isStream(response.Header):
				go g.watchStream(r, service, user, func() { cancel(nil) })
				response.Body = streamBody{response.Body, control}
			default:
				response.Body = timedBody{response.Body, silence}
			}
			return g.limitRefreshes(w, r, response.Header)
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) {
			failure = errors.Join(err, ErrServiceDown) // A problem in err takes precedence.
		},
		ErrorLog:   log.New(proxyLog{g.Log, serve.RequestID(ctx)}, "", 0),
		Transport:  g.Client.Transport,
		BufferPool: g.buffers,
	}
	http.StripPrefix(prefix, proxy).ServeHTTP(w, r.WithContext(ctx))
	return failure
}

// rewrite turns a client's request into the one that a service gets.
func (g *Gateway) rewrite(request *httputil.ProxyRequest, service, user string) {
	in, out := request.In, request.Out
	request.SetURL(&url.URL{Scheme: "http", Host: service})
	for name := range out.Header {
		if userHeader.MatchString(name) {
			delete(out.Header, name)
		}
	}
	if service != "auth" { // With the token, a service could act as the user elsewhere.
		out.Header.Del("Authorization")
	}
	out.Header.Set("X-User", user)
	out.Header.Set(serve.RequestIDHeader, serve.RequestID(in.Context()))
	out.Header.Set(serve.ForwardedHeader, g.proxies.ClientAddr(in).String())
	out.Trailer = nil // The transport would fail for an invalid name.
	// ReverseProxy would drop a malformed parameter, and ?q=50% would find everything.
	out.URL.RawQuery = in.URL.RawQuery
	// After a HEAD of a stream, the service's handler may still run. The next request on
	// that connection would wait for it, so do not reuse the connection.
	out.Close = in.Method == "HEAD"
	// The transport reads once more after the body's end. If a fast response has started
	// by then, net/http has closed the body, and that error would cut the response off.
	if in.ContentLength > 0 {
		out.Body = io.NopCloser(io.LimitReader(out.Body, in.ContentLength))
	}
	// A body that breaks off ends the wait for the service. Only writes have a rate limit,
	// so a read must not be able to do that.
	if !isWrite(in.Method) {
		out.Body, out.ContentLength = nil, 0
	}
}

// A proxyLog gets ReverseProxy's rare warnings. Logger.With would cost time for every request.
type proxyLog struct {
	log       *slog.Logger
	requestID string
}

func (l proxyLog) Write(line []byte) (int, error) {
	l.log.Warn(strings.TrimSpace(string(line)), "request_id", l.requestID)
	return len(line), nil
}

// A timedBody runs a timer only while it waits for the service, so a slow client does not count.
type timedBody struct {
	io.ReadCloser
	silence *time.Timer
}

func (b timedBody) Read(data []byte) (int, error) {
	b.silence.Reset(maxSilence)
	defer b.silence.Stop()
	return b.ReadCloser.Read(data)
}

// A bufferPool saves the proxy from allocating 32 KiB for each response.
type bufferPool struct{ pool *sync.Pool }

type buffer [8 << 10]byte

func (p bufferPool) Get() []byte  { return p.pool.Get().(*buffer)[:] }
func (p bufferPool) Put(b []byte) { p.pool.Put((*buffer)(b)) }

const recheckInterval = 3 * time.Second // for the token of an open stream

func isStream(response http.Header) bool {
	return strings.HasPrefix(response.Get("Content-Type"), "text/event-stream")
}

// A streamBody ends normally, even if watchStream closes it or its service fails. After a read error,
// ReverseProxy would cut the connection, and the proxies of Vite and webpack-dev-server would then
// leave their client waiting. A client discards an incomplete last event (HTML standard, 9.2.6).
type streamBody struct {
	io.ReadCloser
	client *http.ResponseController
}

func (b streamBody) Read(data []byte) (int, error) {
	n, err := b.ReadCloser.Read(data)
	// If a client stops reading, the proxy waits in a write, where nothing else can end the stream.
	b.client.SetWriteDeadline(time.Now().Add(recheckInterval))
	if err != nil {
		return n, io.EOF
	}
	return n, nil
}

// watchStream closes a stream when its client leaves, when its token is no longer valid, when its
// service is switched off, or when the gateway stops.
func (g *Gateway) watchStream(r *http.Request, service, user string, closeStream func()) {
	defer closeStream()
	for {
		select {
		case <-time.After(recheckInterval):
		case <-r.Context().Done():
			return
		case <-g.running.Done():
			return
		}
		if g.CheckOn(service) != nil {
			return
		}
		if user == "" { // a public stream
			continue
		}
		if _, err := g.authenticate(http.Header{}, r); err != nil {
			return
		}
	}
}

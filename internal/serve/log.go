package serve

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"time"

	"dongne/internal/journal"
)

// NewLog returns a logger that writes JSON lines. It fails unless level, the setting LOG_LEVEL, is
// empty or names a level.
func NewLog(out io.Writer, level string) (*slog.Logger, error) {
	var lowest slog.Level
	if err := lowest.UnmarshalText([]byte(cmp.Or(level, "info"))); err != nil {
		return nil, fmt.Errorf("LOG_LEVEL=%q is not debug, info, warn or error", level)
	}
	return slog.New(slog.NewJSONHandler(out, &slog.HandlerOptions{Level: lowest})), nil
}

// RequestIDHeader has a request's ID, both in the request and in its response.
const RequestIDHeader = "X-Request-Id"

var requestIDPattern = regexp.MustCompile(`^[\w-]{1,64}$`)

type requestIDKey struct{}

// RequestID returns the ID that [Wrap] has put into a request's context, or else "". Log it as
// request_id in each line about that request.
func RequestID(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}

// A logLine is the writer that Wrap passes on. It collects what to log and count.
type logLine struct {
	Recorder
	id      string
	level   slog.Level // if err is nil; the zero value is info
	err     error
	route   *string // see RecordRoutes
	metrics *metrics

	isFromGateway bool
}

// WriteHeader adds the ID only now, because ReverseProxy would drop it after an interim response,
// and would otherwise add the service's copy to it.
func (l *logLine) WriteHeader(status int) {
	l.Header().Set(RequestIDHeader, l.id)
	if l.isFromGateway {
		l.Header().Set(RouteHeader, *l.route)
	}
	l.Recorder.WriteHeader(status)
}

// Wrap returns a handler that logs and counts each request, holds each response back until dir's
// records are on disk, and treats a panic as a [HandlerFunc] does. Only a test needs to call it,
// because [Until] does.
//
// A request keeps its ID if it has a valid one, and otherwise gets a new one. The gateway logs each
// request that it forwards, so a service behind it omits those without an error. It also omits a 4xx
// for the gateway's own calls, which often expect one.
func Wrap(log *slog.Logger, dir *journal.Dir, next http.Handler) http.Handler {
	gated := withGate(dir, next)
	counts := &metrics{dir: dir, finished: map[labels]histogram{}}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get(RequestIDHeader)
		if !requestIDPattern.MatchString(id) {
			id = fmt.Sprintf("%016x", rand.Uint64())
		}
		r = r.WithContext(context.WithValue(r.Context(), requestIDKey{}, id))
		line := &logLine{ResponseWriter: w, id: id, route: new(string), metrics: counts}
		if IsFromGateway(r) {
			line.isFromGateway = true
			line.level = slog.LevelDebug
		}
		counts.open.Add(1)
		defer counts.open.Add(-1)
		defer line.write(log, r, time.Now()) // deferred, because a broken connection is a panic
		gated.ServeHTTP(line, r)
		if line.Status == 0 {
			line.WriteHeader(200) // An empty response needs its ID too.
		}
	})
}

// SetLogLevel changes the level that a request has without an error, so that a route can omit it.
func SetLogLevel(w http.ResponseWriter, level slog.Level) { logLineOf(w).level = level }

// logLineOf returns the line under w's wrappers. Without one, it returns a line that no one reads.
func logLineOf(w http.ResponseWriter) *logLine {
	switch w := w.(type) {
	case *logLine:
		return w
	case interface{ Unwrap() http.ResponseWriter }:
		return logLineOf(w.Unwrap())
	}
	return &logLine{}
}

// write counts and logs a finished request. It shortens the parts that can contain the client's
// text, so that no one can fill the disk.
func (l *logLine) write(log *slog.Logger, r *http.Request, start time.Time) {
	level, status := l.level, cmp.Or(l.Status, 200)
	var cause any
	if l.err != nil {
		status = problemOf(l.err).Status
		cause = fmt.Sprintf("%.4000v", l.err)
		if !l.isFromGateway || r.Header.Get(ForwardedHeader) != "" {
			level = slog.LevelInfo
		}
		isCutOff := l.Status < 500 && r.Context().Err() != nil // A failed write cancels the context.
		if status >= 500 && (isCutOff || errors.Is(l.err, context.Canceled)) {
			status = 499 // A client that leaves is no fault. This status is nginx's for that.
		}
		if status >= 500 {
			level = slog.LevelError
		}
	}
	seconds := time.Since(start).Seconds()
	l.metrics.observe(labels{cmp.Or(*l.route, "none"), status}, seconds)
	if !log.Enabled(r.Context(), level) {
		return
	}
	record := slog.NewRecord(time.Now(), level, "request", 0) // Logger.Log would look up its caller.
	record.Add("request_id", l.id,
		"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
		"status", status, "seconds", seconds, "error", cause)
	log.Handler().Handle(r.Context(), record)
}

// A Recorder notices when a response starts, with a status, a write, a flush or a hijack. It
// calls WriteHeader itself if the handler does not, so a writer under it need only watch that.
type Recorder struct {
	http.ResponseWriter
	Status int // 0 until the response has started
}

// WriteHeader records the first status, except for an interim one such as 103 Early Hints.
func (r *Recorder) WriteHeader(status int) {
	if r.Status == 0 && status >= 200 {
		r.Status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *Recorder) Write(data []byte) (int, error) {
	r.Start()
	return r.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController.
func (r *Recorder) FlushError() error {
	r.Start()
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// Hijack records the status 101, because the handler takes over the connection.
func (r *Recorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(r.ResponseWriter).Hijack()
	if err == nil {
		r.Status = http.StatusSwitchingProtocols
	}
	return conn, buffers, err
}

// Start starts the response with the status 200, unless it has started.
func (r *Recorder) Start() {
	if r.Status == 0 {
		r.WriteHeader(200)
	}
}

// Unwrap lets http.ResponseController set deadlines.
func (r *Recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

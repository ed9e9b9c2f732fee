package loki

import (
	"math"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/logql"
	"dongne/full/logs/logql/metric"
)

const (
	defaultLimit, maxLimit = 100, 10_000 // lines in a response
	defaultSteps, maxSteps = 250, 11_000 // as in Loki

	defaultSince = time.Hour
	maxDuration  = 100 * 365 * 24 * time.Hour
)

// parseForm returns the parameters in a request's URL and, for POST, in its body.
func parseForm(r *http.Request) (url.Values, error) {
	if r.Method == http.MethodPost && r.ContentLength != 0 {
		const want = "application/x-www-form-urlencoded"
		mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
		if mediaType != want {
			return nil, serve.Invalid("Content-Type", "want %s, not %q", want, mediaType)
		}
	}
	if err := r.ParseForm(); err != nil {
		return nil, serve.Invalid("parameters", "%v", err)
	}
	return r.Form, nil
}

// timeRange is a range of Unix nanoseconds. It includes from and excludes to.
type timeRange struct{ from, to int64 }

// timeParam returns a parameter as Unix nanoseconds, or fallback if it is not set. Like
// parseTimestamp in Loki's loghttp package, it interprets a number as seconds if it has a decimal
// point or at most ten digits.
func (r *request) timeParam(name string, fallback int64) (int64, error) {
	text := r.form.Get(name)
	if text == "" {
		return fallback, nil
	}
	const maxSeconds = math.MaxInt64 / 1e9
	seconds, err := strconv.ParseFloat(text, 64)
	if err == nil && (strings.Contains(text, ".") || len(text) <= 10) {
		if math.Abs(seconds) < maxSeconds-1 {
			return int64(math.Round(seconds*1e3)) * 1e6, nil
		}
	} else if nanoseconds, err := strconv.ParseInt(text, 10, 64); err == nil {
		return nanoseconds, nil
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || math.Abs(float64(t.Unix())) >= maxSeconds-1 {
		return 0, serve.Invalid(name, "want a Unix time in nanoseconds or seconds, "+
			"or a time such as 2026-03-01T09:00:00Z, not %.40q", text)
	}
	return t.UnixNano(), nil
}

// durationParam parses a parameter that is a duration or a number of seconds. It returns fallback
// if the parameter is not set.
func (r *request) durationParam(name string, fallback time.Duration) (time.Duration, error) {
	text := r.form.Get(name)
	if text == "" {
		return fallback, nil
	}
	seconds, err := strconv.ParseFloat(text, 64)
	if err == nil && math.Abs(seconds) < maxDuration.Seconds() {
		return time.Duration(math.Round(seconds * 1e9)), nil
	}
	duration, ok := logql.ParseDuration(text)
	if !ok || duration.Abs() > maxDuration {
		return 0, serve.Invalid(name,
			"want a duration such as 5m, or a number of seconds, not %.40q", text)
	}
	return duration, nil
}

// timeRange returns the range that the parameters "start", "end" and "since" specify.
func (r *request) timeRange() (timeRange, error) {
	now := r.startTime.UnixNano()
	to, err := r.timeParam("end", now)
	if err != nil {
		return timeRange{}, err
	}
	since, err := r.durationParam("since", defaultSince)
	if err != nil {
		return timeRange{}, err
	}
	from, err := r.timeParam("start", min(to, now)-int64(since))
	if err != nil {
		return timeRange{}, err
	}
	if from > to {
		return timeRange{}, serve.Invalid("start", "must not be after end")
	}
	if uint64(to-from) > uint64(maxDuration) {
		return timeRange{}, serve.Invalid("start", "must be at most 100 years before end")
	}
	return timeRange{from, to}, nil
}

// steps returns the times at which to evaluate a metric query. Like Loki's query frontend
// (alignStartEnd in queryrange/splitters.go), it rounds the start down and the end up to multiples
// of the step. The last point therefore includes the newest lines.
func (r *request) steps(times timeRange) (metric.Steps, error) {
	length := time.Duration(times.to - times.from)
	defaultStep := max(time.Second, (length / defaultSteps).Truncate(time.Second))
	step, err := r.durationParam("step", defaultStep)
	if err != nil {
		return metric.Steps{}, err
	}
	if step < time.Millisecond || length/step > maxSteps {
		return metric.Steps{}, serve.Invalid("step", "want at least 1ms, and at most %d steps "+
			"between start and end, but the step is %v", maxSteps, step)
	}
	interval := int64(step)
	// Unix nanoseconds overflow an int64 in April 2262.
	if times.to > math.MaxInt64-interval {
		return metric.Steps{}, serve.Invalid("end", "must be at least one step before April 2262")
	}
	first, last := times.from/interval, (times.to+interval-1)/interval
	return metric.Steps{Start: first * interval, Interval: interval, Count: int(last-first) + 1}, nil
}

func (r *request) limit() (int, error) {
	text := r.form.Get("limit")
	if text == "" {
		return defaultLimit, nil
	}
	limit, err := strconv.Atoi(text)
	if err != nil || limit < 1 || limit > maxLimit {
		return 0, serve.Invalid("limit", "want an integer from 1 to %d, not %.40q", maxLimit, text)
	}
	return limit, nil
}

// isForward reports whether the parameter "direction" asks for the oldest lines first.
func (r *request) isForward() (bool, error) {
	direction := strings.ToLower(r.form.Get("direction"))
	if direction != "" && direction != "forward" && direction != "backward" {
		return false, serve.Invalid("direction", "want forward or backward, not %.40q", direction)
	}
	return direction == "forward", nil
}

// rejectUnlessZero fails if the request sets an unsupported duration parameter to anything but 0.
func (r *request) rejectUnlessZero(name string) error {
	duration, err := r.durationParam(name, 0)
	if err == nil && duration != 0 {
		return serve.Invalid(name, "only 0 is supported")
	}
	return err
}

// parseLogQuery parses a log query, and rejects a metric query. An empty text selects every line.
func parseLogQuery(text string) (*logql.LogQuery, error) {
	if text == "" {
		text = "{}"
	}
	expr, err := logql.Parse(text)
	if err != nil {
		return nil, err
	}
	q, ok := expr.(*logql.LogQuery)
	if !ok {
		return nil, serve.Invalid("query", `want a log query such as {service="pay"}, not a metric query`)
	}
	return q, nil
}

package bucket

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/full/internal/aws"
)

const (
	maxAttempts = 7
	// baseRetryDelay is the average delay before the second attempt. The average doubles for each
	// later attempt.
	baseRetryDelay    = 50 * time.Millisecond
	minBytesPerSecond = 1 << 20 // the slowest transfer rate that timeouts allow for
	maxErrorBytes     = 64 << 10
)

var (
	errBadResponse = errors.New("unexpected response")
	errTimeout     = errors.New("request timed out")
)

// request describes one S3 request.
type request struct {
	method   string
	name     string // the object's name, or "" for the bucket itself
	query    url.Values
	header   map[string]string
	body     []byte
	validate func(*http.Response) error // optional; checks the header of a successful response
}

// response is a successful response with its complete body.
type response struct {
	header http.Header
	body   []byte
}

// doWithRetries sends a request, and retries temporary errors for up to maxAttempts attempts.
// mayHaveApplied reports whether an earlier, failed attempt might have taken effect, or might still
// do so.
func (s *s3) doWithRetries(ctx context.Context, req request) (res response, mayHaveApplied bool, err error) {
	bodySum := aws.Sum(req.body)
	for attempt := 1; ; attempt++ {
		res, err = s.doOnce(ctx, req, bodySum)
		if err == nil || ctx.Err() != nil || attempt == maxAttempts || !isTemporary(err) {
			return res, mayHaveApplied, err
		}
		// A status below 500 means that the server rejected the request. After any other failure,
		// the outcome is unknown.
		var serverErr *serverError
		if !errors.As(err, &serverErr) || serverErr.status >= 500 {
			mayHaveApplied = true
		}
		averageDelay := baseRetryDelay << (attempt - 1)
		delay := time.Duration(2 * s.jitter() * float64(averageDelay))
		if s.sleep(ctx, delay) != nil {
			return res, mayHaveApplied, err
		}
	}
}

// isTemporary reports whether an error is temporary, so that the request should be retried.
func isTemporary(err error) bool {
	var serverErr *serverError
	if !errors.As(err, &serverErr) {
		return !errors.Is(err, ErrShort) && !errors.Is(err, aws.ErrDenied)
	}
	switch serverErr.status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests,
		http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout:
		return true
	}
	return serverErr.Code == "RequestTimeout" // S3 sends this code with status 400
}

// doOnce makes one attempt. Its timeout is s.timeout plus the time to transfer the body.
func (s *s3) doOnce(ctx context.Context, req request, bodySum string) (response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(s.timeout+transferTime(int64(len(req.body))), func() { cancel(errTimeout) })
	defer timer.Stop()

	signed, err := s.newSignedRequest(ctx, req, bodySum)
	if err != nil {
		return response{}, err
	}
	r, err := s.client.Do(signed)
	if err != nil {
		return response{}, cmp.Or(context.Cause(ctx), err)
	}
	defer r.Body.Close()
	if r.StatusCode/100 != 2 {
		body, err := io.ReadAll(io.LimitReader(r.Body, maxErrorBytes))
		if err != nil {
			return response{}, cmp.Or(context.Cause(ctx), err)
		}
		return response{}, parseServerError(r, body)
	}
	if req.validate != nil {
		if err := req.validate(r); err != nil {
			return response{}, err
		}
	}
	timer.Reset(s.timeout + transferTime(r.ContentLength))
	body, err := readBody(r)
	if err != nil {
		return response{}, cmp.Or(context.Cause(ctx), err)
	}
	return response{r.Header, body}, nil
}

func transferTime(size int64) time.Duration {
	return time.Duration(max(size, 0)) * time.Second / minBytesPerSecond
}

// readBody reads the number of bytes given in Content-Length. If that header is missing, as it can
// be in the response to a list request, readBody reads to the end of the body.
func readBody(r *http.Response) ([]byte, error) {
	if r.ContentLength > maxObjectBytes {
		return nil, fmt.Errorf("%w: a body of %d bytes is too large", errBadResponse, r.ContentLength)
	}
	if r.ContentLength < 0 {
		return io.ReadAll(io.LimitReader(r.Body, maxObjectBytes))
	}
	body := make([]byte, r.ContentLength)
	_, err := io.ReadFull(r.Body, body)
	return body, err
}

func (s *s3) newSignedRequest(ctx context.Context, req request, bodySum string) (*http.Request, error) {
	u := s.root
	if req.name != "" {
		u += s.prefix + req.name
	}
	if req.query != nil {
		u += "?" + escapeQuery(req.query)
	}
	r, err := http.NewRequestWithContext(ctx, req.method, u, bytes.NewReader(req.body))
	if err != nil {
		return nil, err
	}
	for name, value := range req.header {
		r.Header.Set(name, value)
	}
	r.Header.Set("X-Amz-Content-Sha256", bodySum)
	keys, err := s.keys.Keys(ctx)
	if err != nil {
		return nil, err
	}
	aws.Sign(r, keys, s.region, "s3", bodySum, s.now())
	return r, nil
}

// escapeQuery is like url.Values.Encode, but encodes a space as %20, as S3 requires.
func escapeQuery(query url.Values) string { return strings.ReplaceAll(query.Encode(), "+", "%20") }

package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/internal/aws"
)

const (
	triesMax       = 7
	pauseMin       = 50 * time.Millisecond // before the second attempt on average; doubled before each later one
	bytesPerSecond = 1 << 20               // the least that a connection brings
	errorBytesMax  = 64 << 10
)

var (
	errAnswer  = errors.New("unexpected response")
	errTimeout = errors.New("request timed out")
)

// request is what one method asks of the server.
type request struct {
	method string
	name   string // of an object; "" is the bucket itself
	query  url.Values
	header map[string]string
	body   []byte
	fits   func(*http.Response) error // judges a success by its header; nil: any is fine
}

// answer is a success, its body complete.
type answer struct {
	header http.Header
	body   []byte
}

// do asks until there is an answer that is worth returning, at most triesMax times. With doubt an earlier attempt may have been
// carried out although it brought none, or still will be.
func (s *s3) do(ctx context.Context, q request) (a answer, doubt bool, err error) {
	bodySum := aws.Sum(q.body)
	for try := 1; ; try++ {
		a, err = s.try(ctx, q, bodySum)
		if err == nil || ctx.Err() != nil || try == triesMax || !passing(err) {
			return a, doubt, err
		}
		var refused *refusal
		doubt = doubt || !errors.As(err, &refused) || refused.status >= 500
		if s.pause(ctx, time.Duration(2*s.jitter()*float64(pauseMin<<(try-1)))) != nil {
			return a, doubt, err
		}
	}
}

// passing reports whether an error is temporary, so that the request should be retried.
func passing(err error) bool {
	var refused *refusal
	if !errors.As(err, &refused) {
		return !errors.Is(err, ErrShort) && !errors.Is(err, aws.ErrDenied)
	}
	switch refused.status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests,
		http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return refused.Code == "RequestTimeout" // which S3 answers with 400
}

// try asks once. It ends in the time that one attempt has, plus what its bytes may take.
func (s *s3) try(ctx context.Context, q request, bodySum string) (answer, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(s.timeout+transfer(int64(len(q.body))), func() { cancel(errTimeout) })
	defer timer.Stop()

	signed, err := s.request(ctx, q, bodySum)
	if err != nil {
		return answer{}, err
	}
	r, err := s.client.Do(signed)
	if err != nil {
		return answer{}, cause(ctx, err)
	}
	defer r.Body.Close()
	if r.StatusCode/100 != 2 {
		body, err := io.ReadAll(io.LimitReader(r.Body, errorBytesMax))
		if err != nil {
			return answer{}, cause(ctx, err)
		}
		return answer{}, refuse(r.StatusCode, body)
	}
	if q.fits != nil {
		if err := q.fits(r); err != nil {
			return answer{}, err
		}
	}
	timer.Reset(s.timeout + transfer(r.ContentLength))
	body, err := readBody(r)
	if err != nil {
		return answer{}, cause(ctx, err)
	}
	return answer{r.Header, body}, nil
}

func transfer(size int64) time.Duration {
	return time.Duration(max(size, 0)) * time.Second / bytesPerSecond
}

// readBody reads all that the header announces. Lists may come without a length.
func readBody(r *http.Response) ([]byte, error) {
	if r.ContentLength > objectBytesMax {
		return nil, fmt.Errorf("%w: a body of %d bytes is too large", errAnswer, r.ContentLength)
	}
	if r.ContentLength < 0 {
		return io.ReadAll(io.LimitReader(r.Body, objectBytesMax))
	}
	body := make([]byte, r.ContentLength)
	_, err := io.ReadFull(r.Body, body)
	return body, err
}

// cause prefers why ctx ended to that it did.
func cause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s *s3) request(ctx context.Context, q request, bodySum string) (*http.Request, error) {
	u := s.root
	if q.name != "" {
		u += s.prefix + q.name
	}
	if q.query != nil {
		u += "?" + escapeQuery(q.query)
	}
	r, err := http.NewRequestWithContext(ctx, q.method, u, bytes.NewReader(q.body))
	if err != nil {
		return nil, err
	}
	for name, value := range q.header {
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

// escapeQuery is url.Values.Encode for S3, which wants %20 for a space.
func escapeQuery(query url.Values) string { return strings.ReplaceAll(query.Encode(), "+", "%20") }

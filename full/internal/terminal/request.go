package terminal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"dongne/full/internal/serve"
)

const (
	responseTimeout = 60 * time.Second
	maxAttempts     = 10 // per request
	minRetryDelay   = 200 * time.Millisecond
	maxRetryDelay   = 10 * time.Second // unless Retry-After is longer
)

// ResponseError is an error response from the service.
type ResponseError struct {
	Status     int
	Code       string
	Detail     string
	RetryAfter time.Duration // from the Retry-After header
}

// Error returns the service's description of the problem.
func (r *ResponseError) Error() string { return r.Detail }

// Send sends a request, without a timeout. If the service responds with a status of 300 or higher,
// the error is a *ResponseError.
func (c *Command) Send(
	ctx context.Context, method, path string, body io.Reader, header http.Header,
) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.Base+path, body)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, header)
	if c.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		if cause, ok := errors.AsType[*url.Error](err); ok {
			err = cause.Err // drop the URL, which contains the entire query
		}
		return nil, fmt.Errorf("cannot reach %s: %w", serve.Redact(c.Base), err)
	}
	if response.StatusCode < 300 {
		return response, nil
	}
	defer response.Body.Close()
	var problem struct{ Code, Title, Detail string }
	// A body that is not a JSON problem leaves these fields empty.
	json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&problem)
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	detail := cmp.Or(problem.Detail, problem.Title, serve.Redact(c.Base)+" returned "+response.Status)
	return nil, &ResponseError{
		Status:     response.StatusCode,
		Code:       problem.Code,
		Detail:     detail,
		RetryAfter: time.Duration(seconds) * time.Second,
	}
}

// Call sends a request with a timeout, and decodes the JSON response into result unless that is
// nil.
func (c *Command) Call(
	ctx context.Context, method, path string, body []byte, header http.Header, result any,
) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	response, err := c.Send(ctx, method, path, bytes.NewReader(body), header)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if result == nil {
		return nil
	}
	if err := json.NewDecoder(response.Body).Decode(result); err != nil {
		return fmt.Errorf("the response is incomplete or invalid: %w", err)
	}
	return nil
}

// Retry calls try until it succeeds, with exponential backoff. It retries if there was no response
// or the status was 429, 502, 503 or 504, and gives up after maxAttempts.
func (c *Command) Retry(ctx context.Context, try func() error) error {
	delay := minRetryDelay
	for attempt := 1; ; attempt++ {
		err := try()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		rejection, hasResponse := errors.AsType[*ResponseError](err)
		retryable := !hasResponse || rejection.Status == http.StatusTooManyRequests ||
			rejection.Status >= 502 && rejection.Status <= 504
		if !retryable || attempt == maxAttempts {
			return err
		}
		if hasResponse {
			delay = max(delay, rejection.RetryAfter)
		}
		if delay >= time.Second {
			c.ClearProgress()
			fmt.Fprintf(c.Stderr, "%s: %v; retrying in %v\n", c.Service, err, delay.Round(time.Second))
		}
		if c.Sleep(ctx, delay) != nil {
			return context.Cause(ctx)
		}
		// wait.Backoff is not suitable here. If Retry-After has raised the delay, the next delay
		// must be computed from the raised value.
		delay = min(2*delay, maxRetryDelay)
	}
}

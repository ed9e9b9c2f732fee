package load

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// Send sends one request on a new connection, and returns the response's body. It fails unless the
// response has the given status. It closes the connection afterward, because a connection that
// stayed open would add to the server's measured memory.
func Send(
	ctx context.Context, addr string, status int, method, path, headers string, body []byte,
) ([]byte, error) {
	conn, err := DialHTTP(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Expect(status, method, path, headers, body)
}

// Get sends a GET request on a new connection and returns the body. It fails unless the status is
// 200.
func Get(ctx context.Context, addr, path string) ([]byte, error) {
	return Send(ctx, addr, http.StatusOK, "GET", path, "", nil)
}

// Metrics fetches /metrics from addr and returns the values of the named metrics, in the same
// order. Each value is the sum over all labels. It fails if a metric is missing.
func Metrics(ctx context.Context, addr string, names ...string) ([]float64, error) {
	values, sums := make([]float64, len(names)), map[string]float64{}
	text, err := Get(ctx, addr, "/metrics")
	if err != nil {
		return values, err
	}
	for line := range strings.Lines(string(text)) {
		space := strings.LastIndexByte(strings.TrimSpace(line), ' ')
		if space < 0 || line[0] == '#' {
			continue
		}
		series, _, _ := strings.Cut(line[:space], "{")
		value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
		if err != nil {
			return values, fmt.Errorf("metrics: %q: %w", line, err)
		}
		sums[series] += value
	}
	for i, name := range names {
		sum, ok := sums[name]
		if !ok {
			return values, fmt.Errorf("metrics: %q is missing", name)
		}
		values[i] = sum
	}
	return values, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"time"
)

// A wrkResult holds the figures of one run of wrk.
type wrkResult struct {
	requests float64
	elapsed  time.Duration
	p99      time.Duration
}

// runWrk sends requests to url for the duration d, rounded to seconds. It fails if a connection
// breaks or a response has a status of 400 or above.
func runWrk(ctx context.Context, url, header string, connections int,
	d time.Duration) (wrkResult, error) {
	seconds := max(1, int(d.Round(time.Second).Seconds()))
	args := []string{
		"--threads", "1",
		"--connections", strconv.Itoa(connections),
		"--duration", strconv.Itoa(seconds) + "s",
		// wrk's percentiles omit the responses that exceed the timeout, so the timeout is long. It
		// cannot be much longer, because wrk allocates 8 bytes for each µs of the timeout.
		"--timeout", "20s",
		"--latency",
	}
	if header != "" {
		args = append(args, "--header", header)
	}
	out, err := exec.CommandContext(ctx, "wrk", append(args, url)...).CombinedOutput()
	if err != nil {
		return wrkResult{}, fmt.Errorf("wrk: %w: %s", err, out)
	}
	return parseWrk(string(out))
}

var (
	wrkFailure = regexp.MustCompile(`(Non-2xx or 3xx responses|Socket errors).*`)
	wrkTotal   = regexp.MustCompile(`([1-9]\d*) requests in ([\d.]+\w+),`)
	wrkP99     = regexp.MustCompile(`(?m)^\s+99%\s+([\d.]+\w+)`)
)

// parseWrk parses the output of wrk. It fails if wrk reports errors or a figure is missing.
func parseWrk(text string) (wrkResult, error) {
	if failure := wrkFailure.FindString(text); failure != "" {
		return wrkResult{}, fmt.Errorf("wrk: %s", failure)
	}
	total := wrkTotal.FindStringSubmatch(text)
	p99 := wrkP99.FindStringSubmatch(text)
	if total == nil || p99 == nil {
		return wrkResult{}, fmt.Errorf("wrk: the output has no request count or percentiles: %q", text)
	}
	var result wrkResult
	var errs [3]error
	result.requests, errs[0] = strconv.ParseFloat(total[1], 64)
	result.elapsed, errs[1] = time.ParseDuration(total[2])
	result.p99, errs[2] = time.ParseDuration(p99[1])
	if err := errors.Join(errs[:]...); err != nil {
		return wrkResult{}, fmt.Errorf("wrk: %w", err)
	}
	return result, nil
}

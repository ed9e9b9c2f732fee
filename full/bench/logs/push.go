package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dongne/full/bench/load"
	"dongne/full/internal/wait"
)

// isAccessLine reports whether a generated line is pushed in the format of nginx's access log. That
// applies to the gateway's lines. All other lines are pushed as JSON.
func isAccessLine(e *entry) bool { return string(e.get("service")) == "gateway" }

// pushTo returns a poster that sends batches to a path that accepts Loki's push API.
func pushTo(path string) poster {
	return func(b batch, ctx context.Context, conn *load.HTTP) error {
		request, err := pushBody(b.body)
		if err != nil {
			return err
		}
		for {
			status, body, err := conn.Do("POST", path, load.JSON, request)
			if err != nil || status == http.StatusNoContent {
				return err
			}
			if status != http.StatusTooManyRequests {
				return fmt.Errorf("push batch %d: status %d: %.500s", b.number, status, body)
			}
			if err := wait.Sleep(ctx, retryDelay); err != nil {
				return err
			}
		}
	}
}

// pushBody returns the body of a request to Loki's push API for some generated lines, as a log
// shipper would send it. The request has one Loki stream for each service.
func pushBody(lines []byte) ([]byte, error) {
	type stream struct {
		Labels map[string]string `json:"stream"`
		Values [][2]string       `json:"values"`
	}
	streams := map[string]*stream{}
	var e entry
	for line := range bytes.Lines(lines) {
		e.parse(line[:len(line)-1])
		timestamp, err := time.Parse(time.RFC3339Nano, string(e.get("time")))
		if err != nil {
			return nil, err
		}
		job, text := "app", string(e.line)
		if isAccessLine(&e) {
			job, text = "nginx", accessLine(&e, timestamp)
		}
		container := string(e.get("service"))
		s := streams[container]
		if s == nil {
			s = &stream{Labels: map[string]string{"job": job, "namespace": "market", "container": container}}
			streams[container] = s
		}
		s.Values = append(s.Values, [2]string{strconv.FormatInt(timestamp.UnixNano(), 10), text})
	}
	var sorted []*stream
	for _, container := range slices.Sorted(maps.Keys(streams)) {
		sorted = append(sorted, streams[container])
	}
	return json.Marshal(map[string]any{"streams": sorted})
}

// accessLine formats a generated line in nginx's combined log format.
func accessLine(e *entry, timestamp time.Time) string {
	return fmt.Sprintf(`%s - %s [%s] "%s %s HTTP/1.1" %s %s "-" "%s"`,
		e.get("ip"), e.get("user"), timestamp.Format("02/Jan/2006:15:04:05 -0700"),
		e.get("method"), e.get("path"), e.get("status"), e.get("bytes"), e.get("app"))
}

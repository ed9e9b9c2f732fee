package loki

import (
	"context"
	"net/http/httptest"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/logql"
)

// TestReaderStopsAtTheDeadline checks that the pipeline itself stops at the request's deadline. The
// store checks the deadline only between blocks, and a slow pipeline can take hours for one block.
func TestReaderStopsAtTheDeadline(t *testing.T) {
	ctx, cancel := context.WithDeadline(t.Context(), time.Time{})
	defer cancel()
	r := &request{http: httptest.NewRequestWithContext(ctx, "GET", "/", nil)}
	q, err := parseLogQuery(`{} | json`)
	testcheck.NoError(t, err)
	reader := newRecordReader(logql.NewPipeline(q, r.env()), nil)
	reader.load(1, []byte(`{"a":1}`))
	if matches, err := reader.process(); matches || err != context.DeadlineExceeded {
		t.Errorf("process() = %v, %v; want false, %v", matches, err, context.DeadlineExceeded)
	}
}

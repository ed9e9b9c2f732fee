package topic

import (
	"errors"
	"net/http"
	"os"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/queue"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// These are the scopes that the routes require.
const (
	Read  = "logs:read"  // to read messages, and to commit offsets
	Write = "logs:write" // to send messages, and to change topics
)

// Routes returns the queue's handlers.
func (q *Queue) Routes() map[string]serve.Handler {
	return map[string]serve.Handler{
		"GET /queue":                 withScope(Read, q.listTopics),
		"PUT /queue/{topic}":         withScope(Write, rejectElasticsearch(q.putTopic)),
		"DELETE /queue/{topic}":      withScope(Write, q.dropTopic),
		"POST /queue/{topic}":        withScope(Write, rejectElasticsearch(q.send)),
		"GET /queue/{topic}":         withScope(Read, q.poll),
		"POST /queue/{topic}/commit": withScope(Read, q.commit),
		"GET /queue/{topic}/offsets": withScope(Read, q.listOffsets),
	}
}

// withScope wraps a handler so that it requires a scope, and converts its errors with toProblem.
func withScope(scope string, handle serve.Handler) serve.Handler {
	return serve.Scoped(scope, func(w http.ResponseWriter, r *http.Request) error {
		return toProblem(handle(w, r))
	})
}

// failures maps the queue's errors to responses. It extends and overrides the default mapping of
// shared log errors in live.Problem.
var failures = []live.Failure{
	{Err: sharedlog.ErrBusy, Status: http.StatusTooManyRequests, Code: "busy",
		Detail: "too many writes are pending; retry later"},
	{Err: sharedlog.ErrStopped, Status: http.StatusServiceUnavailable, Code: "stopped",
		Detail: "the queue rejects writes until the service is restarted"},
	{Err: sharedlog.ErrClosed, Status: http.StatusServiceUnavailable, Code: "closing", Detail: closingDetail},
	{Err: os.ErrClosed, Status: http.StatusServiceUnavailable, Code: "closing", Detail: closingDetail},
}

const closingDetail = "the topic is being deleted, or the service is shutting down"

// toProblem converts a storage error to a serve.Problem, and returns any other error unchanged.
func toProblem(err error) error {
	if _, ok := errors.AsType[*serve.Error](err); ok {
		return err
	}
	outcome := sharedlog.OutcomeOf(err)
	if _, ok := errors.AsType[*sharedlog.Error](err); ok && outcome == sharedlog.Unknown {
		return serve.Problem(http.StatusServiceUnavailable, "outcome-unknown",
			"the outcome is unknown; retry the request with the same Idempotency-Key").
			Outcome(outcome.String()).RetryAfter(time.Second).Because(err)
	}
	if disk.IsFull(err) {
		err = errors.Join(sharedlog.ErrFull, err)
	}
	if p, ok := live.Problem(err, failures...); ok {
		return p.Outcome(sharedlog.NotApplied.String())
	}
	return err
}

// rejectionProblem returns the serve.Problem for a request that the queue's state machine rejected.
func rejectionProblem(reason queue.RejectionReason) error {
	switch reason {
	case queue.IDReused:
		return serve.Problem(http.StatusUnprocessableEntity, string(reason),
			"this Idempotency-Key was already used with different messages")
	case queue.TooManyCommits:
		return serve.Problem(http.StatusConflict, string(reason),
			"too many groups and partitions have had a commit in the last month; "+
				"the limit is %d pairs of group and partition",
			queue.MaxCommits)
	}
	return serve.Problem(http.StatusConflict, string(reason), "the topic has reached its partition limit")
}

package elastic

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/search/segment"
)

var errShardsUnavailable = serve.Problem(http.StatusServiceUnavailable, "incomplete",
	"some shards of the index are unavailable; try again later").RetryAfter(time.Second)

// clusterError is an error response of the cluster. It is logged, but not sent to clients.
type clusterError struct {
	status int
	Type   string
	Reason string
}

func (e *clusterError) Error() string {
	return fmt.Sprintf("the cluster returned %d %s: %.500s", e.status, e.Type, e.Reason)
}

// hasType reports whether err was caused by an error response of the given type.
func hasType(err error, errorType string) bool {
	cause, ok := errors.AsType[*clusterError](err)
	return ok && cause.Type == errorType
}

func isIndexMissing(err error) bool { return hasType(err, "index_not_found_exception") }

// transportProblem returns the error for a request that got no response.
func transportProblem(err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	detail := "the search cluster is not responding; try again later"
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		detail = "cannot verify the search cluster's TLS certificate; " +
			"for a private CA, start search with SSL_CERT_FILE set to the CA's certificate"
	}
	// Keep only the text of the cause. If the problem wrapped context.DeadlineExceeded, package api
	// would report it as a timeout of the built-in engine's log.
	return serve.Problem(http.StatusServiceUnavailable, "cluster-unavailable", "%s", detail).
		RetryAfter(time.Second).Because(errors.New(err.Error()))
}

// responseProblem returns the error for an error response. The body might not be JSON, because it
// can come from a proxy in front of the cluster.
func responseProblem(status int, body []byte) error {
	var response struct{ Error json.RawMessage }
	if json.Unmarshal(body, &response) != nil || response.Error == nil {
		return itemProblem(status, body)
	}
	return itemProblem(status, response.Error)
}

// itemProblem converts an error object from the cluster to the error that clients see. The object
// can describe an entire request, or one item of a _bulk or _mget request.
func itemProblem(status int, errorObject []byte) error {
	cause := &clusterError{status: status}
	if json.Unmarshal(errorObject, cause) != nil || cause.Type == "" {
		cause.Reason = fmt.Sprintf("%.200q", errorObject)
	}
	// Search the raw JSON for these error types, because their nesting depth depends on the phase
	// of the search that failed.
	for _, limit := range []string{"too_many_buckets", "too_many_clauses", "too_many_nested_clauses"} {
		if bytes.Contains(errorObject, []byte(`"type":"`+limit)) {
			return segment.ErrTooExpensive
		}
	}
	problem := classify(cause)
	if problem.Status() != http.StatusInternalServerError {
		problem = problem.RetryAfter(time.Second)
	}
	return problem.Because(cause)
}

func classify(e *clusterError) *serve.Error {
	switch {
	case e.Type == "index_not_found_exception":
		return serve.Problem(http.StatusInternalServerError, "index-missing",
			"the search index was deleted; restore it, or restart search to create an empty one")
	case e.Type == "index_closed_exception":
		return serve.Problem(http.StatusServiceUnavailable, "index-closed",
			"the search index is closed; try again after it has been opened")
	case e.Type == "cluster_block_exception" && e.status != http.StatusServiceUnavailable:
		return serve.Problem(http.StatusServiceUnavailable, "index-read-only",
			"the search index is blocked, for example because the cluster's disk is full; "+
				"try again after the block has been removed")
	case e.status == http.StatusTooManyRequests:
		return serve.Problem(http.StatusTooManyRequests, "busy",
			"the search cluster is overloaded; try again later")
	case e.status == http.StatusUnauthorized || e.status == http.StatusForbidden:
		return serve.Problem(http.StatusInternalServerError, "cluster-error",
			"the search cluster denied access; check the credentials in ENGINE and their permissions")
	case e.status > http.StatusInternalServerError:
		return serve.Problem(http.StatusServiceUnavailable, "cluster-unavailable",
			"the search cluster is unavailable; try again later")
	}
	return serve.Problem(http.StatusInternalServerError, "cluster-error",
		"the search cluster rejected the request with status %d; see the log of search", e.status)
}

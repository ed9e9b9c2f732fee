package api

import (
	"errors"
	"net/http"
	"time"

	"dongne/full/chat/node"
	"dongne/full/chat/notify"
	"dongne/full/chat/room"
	"dongne/full/internal/outbox"
	"dongne/full/internal/peer"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/live"
)

// ErrorMappings gives the HTTP status and the problem code for each error that a handler returns.
var ErrorMappings = []serve.ErrorMapping{
	serve.MapError(room.ErrInvalid, http.StatusBadRequest, "request-invalid"),
	serve.MapError(room.ErrRoomUnknown, http.StatusNotFound, "room-unknown"),
	serve.MapError(room.ErrMessageUnknown, http.StatusNotFound, "message-unknown"),
	serve.MapError(room.ErrNotMember, http.StatusForbidden, "not-a-member"),
	serve.MapError(room.ErrForbidden, http.StatusForbidden, "not-allowed"),
	serve.MapError(room.ErrBlocked, http.StatusForbidden, "blocked"),
	serve.MapError(room.ErrSilenced, http.StatusForbidden, "silenced"),
	serve.MapError(room.ErrUserGone, http.StatusConflict, "user-gone"),
	serve.MapError(room.ErrFull, http.StatusConflict, "limit-reached"),
	serve.MapError(room.ErrKeyReused, http.StatusUnprocessableEntity, "idempotency-key-reused"),
	serve.MapError(node.ErrInvalidQuery, http.StatusBadRequest, "query-invalid"),
	serve.MapError(node.ErrInvalidPosition, http.StatusBadRequest, "position-invalid"),
	serve.MapError(node.ErrPositionGone, http.StatusGone, "position-gone"),
	serve.MapError(node.ErrTooManyStreams, http.StatusTooManyRequests, "too-many-streams"),
	serve.MapError(node.ErrRateLimited, http.StatusTooManyRequests, "too-many-messages"),
	serve.MapError(peer.ErrSignature, http.StatusUnauthorized, "signature-invalid"),
	serve.MapError(peer.ErrMessage, http.StatusBadRequest, "message-malformed"),
	serve.MapError(notify.ErrInvalid, http.StatusBadRequest, "request-invalid"),
	serve.MapError(notify.ErrUnknown, http.StatusNotFound, "subscription-unknown"),
	serve.MapError(notify.ErrSession, http.StatusForbidden, "not-allowed"),
	serve.MapError(notify.ErrLimit, http.StatusConflict, "limit-reached"),
	serve.MapError(outbox.ErrInvalid, http.StatusBadRequest, "request-invalid"),
	serve.MapError(outbox.ErrUnknown, http.StatusNotFound, "webhook-unknown"),
	serve.MapError(outbox.ErrLimit, http.StatusConflict, "limit-reached"),
	serve.MapError(outbox.ErrKeyReused, http.StatusUnprocessableEntity, "idempotency-key-reused"),
	serve.MapError(outbox.ErrNotFailing, http.StatusConflict, "event-not-failing"),
	serve.MapError(outbox.ErrNoEvent, http.StatusNotFound, "event-unknown"),
}

var storeUnreachable = live.Failure{
	Err:    node.ErrStoreUnavailable,
	Status: http.StatusServiceUnavailable,
	Code:   "store-unreachable",
	Detail: "the shared store did not respond in time",
}

// withProblems wraps a handler, and converts two kinds of errors that ErrorMappings cannot express
// to a serve.Problem. The error for the daily limit on chat requests gets a Retry-After header. The
// error for a failed write reports whether the write took effect.
func withProblems(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := handle(w, r)
		if errors.Is(err, node.ErrTooManyStrangers) {
			problem := serve.Problem(http.StatusTooManyRequests, "too-many-strangers", "%v", err)
			return problem.RetryAfter(time.Hour)
		}
		if problem, ok := live.Problem(err, storeUnreachable); ok {
			return problem
		}
		return err
	}
}

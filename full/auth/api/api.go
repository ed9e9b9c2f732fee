// Package api implements auth's HTTP API. The methods of [Handlers] decode requests, call package
// node and encode the responses. [Problem] maps the node's errors to HTTP errors. The table in
// access.go defines which credentials each route accepts, so start reading there.
package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/password"
	"dongne/full/auth/realm"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/token/verify"
)

// Handlers has the HTTP handlers of a node. Create it with NewHandlers.
type Handlers struct {
	Node    *node.Node
	Browser *session.Manager
}

// The bodies of requests.
type (
	// Password is the body of POST /password.
	Password struct {
		Password    string `json:"password"`
		NewPassword string `json:"new_password"`
	}
	// AddReset is the body of POST /users/{user}/reset-code.
	AddReset struct {
		RemoveFactor bool   `json:"remove_second_factor"`
		Code         string `json:"code"`
	}
	// Confirmation is the body of a request that needs the current password.
	Confirmation struct {
		Password string `json:"password"`
	}
	// Code is the body of POST /second-factor/confirm.
	Code struct {
		Code string `json:"code"`
	}
	// Groups is the body of PUT /users/{user}/groups.
	Groups struct {
		Groups []string `json:"groups"`
	}
	// Stage is the body of PUT /migrate/routes/{route}.
	Stage struct {
		Stage string `json:"stage"`
	}
)

// Handle wraps a handler so that its errors are converted to HTTP responses by [Problem].
func Handle(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := Problem(handle(w, r))
		problem, ok := errors.AsType[*serve.Error](err)
		unauthorized := ok && problem.Status() == http.StatusUnauthorized
		if unauthorized && w.Header().Get("WWW-Authenticate") == "" {
			// RFC 9110, section 15.5.2, requires a WWW-Authenticate header in every 401 response.
			// If the error specifies its own value for the header, that value replaces this
			// default.
			w.Header().Set("WWW-Authenticate", "Bearer")
		}
		return err
	}
}

// requesterOf returns the address, user agent and session of a request's sender.
func requesterOf(r *http.Request) node.Requester {
	return node.Requester{Address: serve.Address(r), Agent: r.UserAgent(), Session: callerOf(r).session}
}

// rejectionStatuses maps the realm's rejections to HTTP statuses. The default is 409.
var rejectionStatuses = map[realm.Code]int{
	realm.UserUnknown:     http.StatusNotFound,
	realm.Unknown:         http.StatusNotFound,
	realm.LegacyUnknown:   http.StatusNotFound,
	realm.SessionEnded:    http.StatusNotFound,
	realm.SessionExpired:  http.StatusNotFound,
	realm.FactorNeeded:    http.StatusUnauthorized,
	realm.StepUsed:        http.StatusUnauthorized,
	realm.RecoveryUnknown: http.StatusUnauthorized,
	realm.PasswordShort:   http.StatusBadRequest,
	realm.InviteUnknown:   http.StatusNotFound,
	realm.Invalid:         http.StatusBadRequest,
	realm.Full:            http.StatusInsufficientStorage,
}

// nodeProblems lists the node's errors that have a fixed response. The response's detail is the
// text of the listed error, without the text of any error that wraps it.
var nodeProblems = []struct {
	err    error
	status int
	code   string
}{
	{node.ErrCredentials, http.StatusUnauthorized, "credentials-wrong"},
	{node.ErrFactorNeeded, http.StatusUnauthorized, "second-factor-needed"},
	{node.ErrFactorWrong, http.StatusUnauthorized, "second-factor-wrong"},
	{node.ErrCode, http.StatusUnauthorized, "login-code-wrong"},
	{node.ErrNoProvider, http.StatusNotFound, "provider-unknown"},
	{node.ErrAddressInUse, http.StatusConflict, "address-elsewhere"},
	{node.ErrSignUp, http.StatusForbidden, "sign-up-closed"},
	{node.ErrLoginNotRecent, http.StatusForbidden, "log-in-again"},
	{node.ErrReset, http.StatusUnauthorized, "reset-code-wrong"},
	{node.ErrNoIdentity, http.StatusNotFound, "unknown"},
	{node.ErrRightsLost, http.StatusForbidden, "scope-missing"},
}

// logFailures maps errors from the shared log to responses. The entry with a nil error is the
// default.
var logFailures = []live.Failure{
	{Err: sharedlog.ErrFull, Status: http.StatusInsufficientStorage, Code: "store-full",
		Detail: "the store is full, so the change was not saved"},
	storeUnavailable(sharedlog.ErrStopped, "the store accepts no more writes; auth has logged the cause"),
	storeUnavailable(context.Canceled, "the request was canceled"),
	storeUnavailable(nil, "the store did not respond in time"),
}

func storeUnavailable(err error, detail string) live.Failure {
	return live.Failure{Err: err, Status: http.StatusServiceUnavailable, Code: "store-unavailable",
		Detail: detail}
}

// Problem converts an error from package node, or from a package that it calls, to a serve.Problem.
// It returns an error that it does not recognize unchanged.
func Problem(err error) error {
	if err == nil {
		return nil
	}
	if invalid, ok := errors.AsType[*password.FieldError](err); ok {
		return badRequest(invalid.Code, "%v", invalid)
	}
	if throttled, ok := errors.AsType[*node.ThrottledError](err); ok {
		return serve.Problem(http.StatusTooManyRequests, "throttled", "%v", throttled).
			RetryAfter(throttled.Wait)
	}
	if failure, ok := errors.AsType[*sharedlog.Error](err); ok {
		p, _ := live.Problem(failure, logFailures...) // always matches, because logFailures has a default
		return p.RetryAfter(time.Second)
	}
	switch {
	case errors.Is(err, password.ErrBusy):
		return retryable(http.StatusServiceUnavailable, "busy",
			"too many passwords are being checked; try again shortly")
	case errors.Is(err, verify.ErrUnavailable):
		return retryable(http.StatusServiceUnavailable, "keys-unavailable",
			"the token's signing key is temporarily unavailable")
	case errors.Is(err, node.ErrProvider):
		return retryable(http.StatusBadGateway, "provider-away", node.ErrProvider.Error())
	case errors.Is(err, node.ErrScope):
		return serve.Problem(http.StatusForbidden, "scope-missing", "%v", err)
	}
	for _, p := range nodeProblems {
		if errors.Is(err, p.err) {
			return serve.Problem(p.status, p.code, "%v", p.err)
		}
	}
	if rejection, ok := errors.AsType[*node.RejectedError](err); ok {
		status := cmp.Or(rejectionStatuses[rejection.Code], http.StatusConflict)
		return serve.Problem(status, rejection.Code.String(), "%s", rejectionDetails[rejection.Code])
	}
	return err
}

func retryable(status int, code, detail string) error {
	return serve.Problem(status, code, "%s", detail).RetryAfter(time.Second)
}

func badRequest(code, format string, args ...any) *serve.Error {
	return serve.Problem(http.StatusBadRequest, code, format, args...)
}

// submit writes a request to the log, and responds with 204 if it succeeds.
func (h Handlers) submit(w http.ResponseWriter, r *http.Request, req realm.Request) error {
	_, err := h.Node.Do(r.Context(), req)
	return noContent(w, err)
}

// noContent responds with 204 if err is nil, and returns err.
func noContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// rejectionDetails holds the "detail" text of the error response for each of the realm's rejections
// that can reach a client.
var rejectionDetails = map[realm.Code]string{
	realm.UserUnknown:   "the user does not exist",
	realm.Unknown:       "the session does not exist",
	realm.SessionEnded:  "the session was revoked",
	realm.UserDisabled:  "the user is disabled",
	realm.Stale:         "the password or the second factor changed during the request; try again",
	realm.PasswordShort: "the password is too short for an account without a second factor",
	realm.NotPending:    "there is no second factor to confirm or remove",
	realm.LegacyUnknown: "the legacy token does not exist",
	realm.IdentityTaken: "another account uses this login method; remove it from that account first",
	realm.IdentityLast:  "this is your only login method; set a password or add another method first",
	realm.LoginTaken:    "this login is taken, or is reserved because it was used recently",
	realm.InviteUnknown: "the invitation does not exist, or was used, was revoked or has expired",
	realm.CodeUnknown:   "this social login was already completed or has expired; start it again",
	realm.Full:          "the maximum number of items of this kind has been reached",
	realm.Invalid:       "the request is invalid",
}

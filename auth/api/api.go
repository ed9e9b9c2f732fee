// Package api is how auth's HTTP API looks: the bodies that it reads and writes, and what its errors are over HTTP.
package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"dongne/auth/node"
	"dongne/auth/password"
	"dongne/auth/realm"
	"dongne/internal/serve"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/verify"
)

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
	// Confirmation is the body of what wants the password again.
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

// Handle is a handler whose errors are what Problem says.
func Handle(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		err := Problem(handle(w, r))
		var problem *serve.Error
		if errors.As(err, &problem) && problem.Status() == http.StatusUnauthorized && w.Header().Get("WWW-Authenticate") == "" {
			w.Header().Set("WWW-Authenticate", "Bearer") // RFC 9110, section 15.5.2; the shell's own says more, in its place
		}
		return err
	}
}

// From says where a request comes from.
func From(r *http.Request) node.From {
	return node.From{Address: serve.Address(r), Agent: r.UserAgent(), Session: callerOf(r).session}
}

// refused are the statuses of the realm's refusals; the others are conflicts.
var refused = map[realm.Code]int{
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

// nodeProblems are the node's errors that have a fixed response. The detail is the text of the error
// here, not of what wraps it.
var nodeProblems = []struct {
	err    error
	status int
	code   string
}{
	{node.ErrCredentials, http.StatusUnauthorized, "credentials-wrong"},
	{node.ErrFactorNeeded, http.StatusUnauthorized, "second-factor-needed"},
	{node.ErrFactor, http.StatusUnauthorized, "second-factor-wrong"},
	{node.ErrCode, http.StatusUnauthorized, "login-code-wrong"},
	{node.ErrNoProvider, http.StatusNotFound, "provider-unknown"},
	{node.ErrElsewhere, http.StatusConflict, "address-elsewhere"},
	{node.ErrSignUp, http.StatusForbidden, "sign-up-closed"},
	{node.ErrRecent, http.StatusForbidden, "log-in-again"},
	{node.ErrReset, http.StatusUnauthorized, "reset-code-wrong"},
}

var logFailures = []live.Failure{
	{Err: sharedlog.ErrFull, Status: http.StatusInsufficientStorage, Code: "store-full",
		Detail: "there is no space left to write this down"},
	storeUnavailable(sharedlog.ErrStopped, "nothing can be written until this service is started again"),
	storeUnavailable(context.Canceled, "the request was given up"),
	storeUnavailable(nil, "the store did not answer in time"),
}

func storeUnavailable(err error, detail string) live.Failure {
	return live.Failure{Err: err, Status: http.StatusServiceUnavailable, Code: "store-unavailable", Detail: detail}
}

// Problem returns the response for an error of the node. It returns any other error unchanged.
func Problem(err error) error {
	if err == nil {
		return nil
	}
	if weak, ok := errors.AsType[*password.Weak](err); ok {
		return badRequest(weak.Code, "%v", weak)
	}
	if wait, ok := errors.AsType[*node.Throttled](err); ok {
		return serve.Problem(http.StatusTooManyRequests, "throttled", "%v", wait).RetryAfter(wait.Wait)
	}
	if failure, ok := errors.AsType[*sharedlog.Error](err); ok {
		p, _ := live.Problem(failure, logFailures...) // the last row matches all
		return p.RetryAfter(time.Second)
	}
	switch {
	case errors.Is(err, password.ErrBusy):
		return retryable(http.StatusServiceUnavailable, "busy", "too many passwords are being checked")
	case errors.Is(err, verify.ErrUnavailable):
		return retryable(http.StatusServiceUnavailable, "keys-unavailable", "the key of this token cannot be had now")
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
	if no, ok := errors.AsType[*node.Refused](err); ok {
		return serve.Problem(cmp.Or(refused[no.Code], http.StatusConflict), no.Code.String(), "%s", details[no.Code])
	}
	return err
}

func retryable(status int, code, detail string) error {
	return serve.Problem(status, code, "%s", detail).RetryAfter(time.Second)
}

func badRequest(code, format string, args ...any) *serve.Error {
	return serve.Problem(http.StatusBadRequest, code, format, args...)
}

// submit writes a request to the log, and responds with 204 if it was done.
func (h Handlers) submit(w http.ResponseWriter, r *http.Request, q realm.Request) error {
	_, err := h.Node.Do(r.Context(), q)
	return noContent(w, err)
}

// details say the refusals that a client may meet for people.
var details = map[realm.Code]string{
	realm.UserUnknown:   "there is no such user",
	realm.Unknown:       "there is no such session",
	realm.SessionEnded:  "this session has ended",
	realm.UserDisabled:  "this user is disabled",
	realm.Stale:         "the password or the second factor was changed meanwhile",
	realm.PasswordShort: "the password is too short to do without a second factor",
	realm.NotPending:    "there is no second factor to confirm, or to remove",
	realm.LegacyUnknown: "there is no such token",
	realm.IdentityTaken: "another account has this address: take it from that one first",
	realm.IdentityLast:  "without it there would be no way to log in: set a password, or add another way, first",
	realm.LoginTaken:    "somebody has this login, or had it until a while ago",
	realm.InviteUnknown: "there is no such invitation: it was used, taken back, or is too old",
	realm.Full:          "a limit of this service is reached",
	realm.Invalid:       "the request cannot be done as it is",
}

// Package api implements pay's HTTP interface. It parses and validates requests, passes them to
// package node, and writes the results as JSON, CSV or Server-Sent Events. It also maps rejections
// and errors to problem responses.
//
// [Routes] lists every handler. To follow a transfer from the request to the response on a ledger
// with one shard, read these functions in order:
//
//	api/api.go         submit               parses the request and writes the response
//	api/body.go        TransferBody.Action  converts the JSON body to a ledger action
//	node/do.go         Node.Do              proposes the request to the log and waits
//	ledger/machine.go  State.Apply          checks the idempotency key, once the request is logged
//	ledger/move.go     Move.apply           validates the legs and posts them
//	ledger/view.go     TransferAsCreated    builds the transfer that is returned
package api

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

const (
	defaultPageSize = 50
	maxPageSize     = 500
)

// These scopes extend a token to other users' data. Without them, callers can read and move only
// their own money; see [node.View].
const (
	ScopeRead  = "pay:read"  // read all accounts, transfers and events
	ScopeWrite = "pay:write" // also move money in any account, and manage webhooks
)

// noScope marks a route that any authenticated caller may use.
const noScope = ""

// Options holds the optional features of the API.
type Options struct {
	People *people.Client // looks up names and logins; nil if users have only IDs

	// WritesPerHour limits the writes of each user without ScopeWrite. 0 means no limit.
	WritesPerHour int
}

type handlers struct {
	node           *node.Node
	limiter        *writeLimiter
	failureLimiter *writeLimiter // see doOverLimit
	// confirmedIDs has the names that auth has reported as IDs, at most one for each of its users. An
	// ID never becomes a login, so the entries stay valid.
	confirmedIDs *sync.Map
	Options
}

// Routes returns all of pay's handlers by route pattern. The parameter page is the handler that
// serves the web client.
func Routes(n *node.Node, page serve.Handler, options Options) map[string]serve.Handler {
	h := handlers{node: n, confirmedIDs: new(sync.Map), Options: options}
	h.limiter = newWriteLimiter(options.WritesPerHour,
		"writes per hour, in which each item of a batch counts")
	h.failureLimiter = newWriteLimiter(min(options.WritesPerHour, maxFailuresPerHour),
		"failed captures, voids, claims and refunds per hour")
	routes := map[string]serve.Handler{
		"GET /{$}": page,

		"POST /accounts":            submit[OpenAccountBody](h),
		"PATCH /accounts/{account}": submit[ChangeAccountBody](h),

		"POST /transfers":                    submit[TransferBody](h),
		"POST /transfers:batch":              writeHandler(noScope, h.submitBatch),
		"POST /transfers/{transfer}/capture": submit[CaptureBody](h),
		"POST /transfers/{transfer}/void":    submit[VoidBody](h),
		"POST /transfers/{transfer}/refund":  submit[RefundBody](h),
		"POST /transfers/{transfer}/claim":   submit[ClaimBody](h),

		"GET /accounts":           readHandler(noScope, h.listAccounts, "limit", "cursor", "owner"),
		"GET /accounts/{account}": readHandler(noScope, h.getAccount),
		"GET /accounts/{account}/entries": readHandler(noScope, h.getStatement,
			"limit", "cursor", "from", "to", "order", "format"),

		"GET /transfers": readHandler(noScope, h.listTransfers,
			"limit", "cursor", "account", "counterparty", "status", "reference", "from", "to", "ids"),
		"GET /transfers/{transfer}": readHandler(noScope, h.getTransfer),

		"GET /play-money":  readHandler(noScope, h.getPlayMoney),
		"POST /play-money": writeHandler(noScope, h.addPlayMoney),

		"GET /balances":     readHandler(ScopeRead, h.getTrialBalance, "at"),
		"GET /users/{user}": readHandler(noScope, h.getPayee),
		"GET /events":       readHandler(noScope, h.listEvents, "limit", "after", "last_event_id"),
	}
	maps.Copy(routes, webhookRoutes(n))
	return routes
}

// WritePatterns returns the sorted patterns of the routes that modify data.
func WritePatterns(routes map[string]serve.Handler) []string {
	var patterns []string
	for pattern := range routes {
		if !isReadPattern(pattern) {
			patterns = append(patterns, pattern)
		}
	}
	slices.Sort(patterns)
	return patterns
}

func isReadPattern(pattern string) bool { return strings.HasPrefix(pattern, http.MethodGet+" ") }

// submit returns a handler that parses a request with a body of type B, submits it to the ledger,
// and responds with the resulting transfer or account.
func submit[B Body](h handlers) serve.Handler {
	handle := func(w http.ResponseWriter, r *http.Request, caller serve.Identity, key string) error {
		var body B
		req, err := parseRequest(r, caller, key, &body)
		if err != nil {
			return err
		}
		maxWait, waitParamErr := parseWait(r)
		controlCharErr := checkControlCharacters(r.Context(), h.node, &req, "")
		if err := cmp.Or(waitParamErr, controlCharErr); err != nil {
			return err
		}
		switch body := any(&body).(type) {
		case *TransferBody:
			err = h.resolveReceiver(r, &req, *body)
		case *OpenAccountBody:
			err = h.resolveWalletOwner(r, &req, *body)
		}
		if err != nil {
			return err
		}
		response, err := h.do(r.Context(), caller, req, maxWait)
		if err != nil {
			return err
		}
		return writeResponse(w, &req, response)
	}
	return writeHandler(noScope, handle)
}

// writeResponse writes the transfer or account that a request produced, or returns its rejection.
func writeResponse(w http.ResponseWriter, req *ledger.Request, response node.Response) error {
	setReplayedHeader(w, response.Replayed)
	_, opensAccount := req.Action.(*ledger.OpenAccount)
	switch {
	case response.Rejection != 0:
		return rejectionProblem(response.Rejection, response.Detail)
	case response.Transfer != nil:
		return serve.JSON(w, http.StatusCreated, response.Transfer)
	case opensAccount:
		return serve.JSON(w, http.StatusCreated, response.Account)
	}
	w.Header().Set("ETag", accountETag(response.Account))
	return serve.JSON(w, http.StatusOK, response.Account)
}

// mayReadAll reports whether the caller may read every user's data.
func mayReadAll(caller serve.Identity) bool { return caller.May(ScopeRead) || caller.May(ScopeWrite) }

// view returns the part of the ledger that the caller may read.
func (h handlers) view(caller serve.Identity) node.View {
	if mayReadAll(caller) {
		return h.node.FullView()
	}
	return h.node.UserView(caller.User)
}

// authenticate returns the caller's identity. It fails if the caller is not authenticated or lacks
// the required scope. ScopeWrite includes ScopeRead.
func authenticate(r *http.Request, scope string) (serve.Identity, error) {
	caller, err := serve.Caller(r)
	canReadAll := err == nil && mayReadAll(caller)
	if scope == noScope || (scope == ScopeRead && canReadAll) {
		return caller, err
	}
	return serve.Scope(r, scope)
}

// A readFunc handles a read request from an authenticated caller.
type readFunc func(w http.ResponseWriter, r *http.Request, caller serve.Identity) error

// readHandler returns a handler that requires the given scope, calls handle, and converts an error
// from handle to an error response. The remaining arguments are the names of the allowed query
// parameters. If there are none, the handler does not check the query.
func readHandler(scope string, handle readFunc, parameters ...string) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		serve.AllowScopes(r, ScopeRead, ScopeWrite)
		caller, err := authenticate(r, scope)
		if err != nil {
			return mapReadError(err)
		}
		if len(parameters) > 0 {
			if _, err := serve.Parameters(r, parameters); err != nil {
				return mapReadError(err)
			}
		}
		return mapReadError(handle(w, r, caller))
	}
}

// A writeFunc handles a write request from an authenticated caller. The key is the value of the
// Idempotency-Key header, or "" if there is none.
type writeFunc func(w http.ResponseWriter, r *http.Request, caller serve.Identity, key string) error

// writeHandler returns a handler that requires the given scope and, for POST, an idempotency key.
// It calls handle, and converts any error to an error response that states whether the request took
// effect.
func writeHandler(scope string, handle writeFunc) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		serve.AllowScopes(r, ScopeWrite)
		caller, err := authenticate(r, scope)
		if err != nil {
			return mapWriteError(err)
		}
		key, err := serve.IdempotencyKey(r)
		if err != nil {
			return mapWriteError(err)
		}
		if key == "" && r.Method == http.MethodPost {
			return mapWriteError(serve.Problem(http.StatusBadRequest, "idempotency-key-missing",
				"every POST request requires an Idempotency-Key header"))
		}
		return mapWriteError(handle(w, r, caller, key))
	}
}

// setReplayedHeader sets the Idempotency-Replayed header if the response is a replay.
func setReplayedHeader(w http.ResponseWriter, replayed bool) {
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
}

package main

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/graph-gophers/graphql-go"
	gqlerrors "github.com/graph-gophers/graphql-go/errors"

	"dongne/full/internal/serve"
)

// graphqlMediaType is the media type that GraphQL over HTTP defines. The specification is at
// https://github.com/graphql/graphql-over-http/blob/main/spec/GraphQLOverHTTP.md
const graphqlMediaType = "application/graphql-response+json"

// A request has the parameters of a GraphQL request.
type request struct {
	Query         string
	OperationName string
	Variables     map[string]any
	Extensions    map[string]any // ignored
}

func (a *api) handleQuery(w http.ResponseWriter, r *http.Request) error {
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	in, err := readRequest(r)
	if err != nil {
		return err
	}
	return writeResponse(w, r, a.execute(r, user, in))
}

// readRequest reads the parameters from the body of a POST, and otherwise from the URL.
func readRequest(r *http.Request) (request, error) {
	var in request
	parameters := map[string]json.RawMessage{} // a map, because unknown keys must be ignored
	if r.Method == http.MethodPost {
		serve.LimitBody(r, maxBodyBytes)
		if err := serve.Decode(r, &parameters); err != nil {
			return in, err
		}
	} else {
		query := r.URL.Query()
		in.Query, in.OperationName = query.Get("query"), query.Get("operationName")
		parameters["variables"] = []byte(query.Get("variables"))
	}
	expected := []struct {
		name, want string
		target     any
	}{
		{"query", "a string", &in.Query},
		{"operationName", "a string", &in.OperationName},
		{"variables", "a JSON object", &in.Variables},
		{"extensions", "a JSON object", &in.Extensions},
	}
	for _, p := range expected {
		value := parameters[p.name]
		if len(value) > 0 && json.Unmarshal(value, p.target) != nil {
			return in, serve.Invalid(p.name, "must be %s", p.want)
		}
	}
	if in.Query == "" {
		return in, serve.Invalid("query", "is missing; send a GraphQL query such as { me { unread } }")
	}
	return in, checkNames(in.Query)
}

// execute runs a query. The response has no data if the query is invalid or exceeds a limit.
func (a *api) execute(r *http.Request, user string, in request) *graphql.Response {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	ctx = context.WithValue(ctx, callerKey{}, a.newCaller(r, user, cancel))

	response := a.schema.Exec(ctx, in.Query, in.OperationName, in.Variables)
	if limitErr, ok := context.Cause(ctx).(*queryError); ok {
		rejection := &gqlerrors.QueryError{Message: limitErr.Detail, Extensions: limitErr.Extensions()}
		return &graphql.Response{Errors: []*gqlerrors.QueryError{rejection}}
	}
	for _, e := range response.Errors {
		// An error without a path concerns the entire query, so the response must have no data. The
		// library does not always ensure that: after an error about an argument, it still returns
		// the fields that it has executed.
		if e.Path == nil {
			response.Data = nil
		}
		if strings.HasPrefix(e.Message, "graphql-ws") { // the library assumes a WebSocket server
			e.Message = "subscriptions are not supported; use /chat/stream"
		}
	}
	return response
}

// writeResponse sends the response as graphqlMediaType if the client accepts that type. In that
// case, a rejected query gets status 400. Otherwise it sends application/json, always with status
// 200.
func writeResponse(w http.ResponseWriter, r *http.Request, response *graphql.Response) error {
	mediaType, status := "application/json", http.StatusOK
	if strings.Contains(r.Header.Get("Accept"), graphqlMediaType) {
		mediaType = graphqlMediaType
		if response.Data == nil {
			status = http.StatusBadRequest
		}
	}
	w.Header().Set("Content-Type", mediaType+"; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(response)
}

// A queryError is an entry in the "errors" list of a response. A service's error response (a
// serve.Problem as JSON) can be decoded into a queryError.
type queryError struct {
	Code      string
	Detail    string
	Retryable bool
	service   string // the service that failed, if any
}

func (e *queryError) Error() string { return e.Detail }

// Extensions returns the "extensions" object of the error in the response. The GraphQL library
// calls it.
func (e *queryError) Extensions() map[string]any {
	extensions := map[string]any{"code": e.Code, "retryable": e.Retryable}
	if e.service != "" {
		extensions["service"] = e.service
	}
	return extensions
}

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"dongne/full/internal/serve"
)

// maxResponseBytes limits how much of another service's response is read.
const maxResponseBytes = 256 << 10

// resourcePaths lists, for each type of resource that can be reported, the paths from which such a
// resource can be fetched. They are tried in order until one does not return 404. The ID of a
// message has the form ROOM/ID, which fetchResource expands to ROOM/messages/ID.
var resourcePaths = map[string][]string{
	"listing": {"/market/listings/%s", "/search/documents/%s"},
	"message": {"/chat/rooms/%s"},
	"payment": {"/pay/transfers/%s"},
	"person":  {"/pay/users/%s", "/market/listings?seller=%s"},
}

// fetchResource fetches a resource of the given type with the credentials of r's caller. It fails
// with status 400 if the resource does not exist or the caller cannot see it.
func (d *desk) fetchResource(r *http.Request, resourceType, id string) (json.RawMessage, error) {
	escaped := escapeURL(id)
	if resourceType == "message" {
		room, message, _ := strings.Cut(id, "/")
		escaped = escapeURL(room) + "/messages/" + escapeURL(message)
	}
	for _, path := range resourcePaths[resourceType] {
		data, err := d.callService(r, http.MethodGet, fmt.Sprintf(path, escaped), "", "")
		if resourceType == "person" && cmp.Or(ownerOf(data), id) != id {
			continue // the service has matched the ID with another user's login
		}
		if problemStatus(err) != http.StatusNotFound {
			return data, err
		}
	}
	return nil, invalid(resourceType, "%s %q does not exist or is not visible to you", resourceType, id)
}

// callService sends a request to another service with the token of r's caller, and returns the
// response body. The request body and idempotencyKey are optional. If the service rejects the
// request, the error is a serve.Problem with the service's status and code. After an error with
// status 503, the request may or may not have taken effect.
func (d *desk) callService(
	r *http.Request, method, path, body, idempotencyKey string,
) (json.RawMessage, error) {
	target := d.gateway.String() + path
	request, err := http.NewRequestWithContext(r.Context(), method, target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{
		"Authorization": r.Header["Authorization"],
		"X-User":        r.Header["X-User"],
		"Content-Type":  {"application/json"},
	}
	if idempotencyKey != "" {
		request.Header.Set("Idempotency-Key", idempotencyKey)
	}
	service, _, _ := strings.Cut(path[1:], "/")
	unavailable := serve.Problem(http.StatusServiceUnavailable, "service-away",
		"the %s service is unavailable; try again later", service)
	response, err := d.client.Do(request)
	if err != nil {
		return nil, unavailable.Because(err)
	}
	defer response.Body.Close()

	// A read error or an oversized response leaves incomplete JSON, which is handled below.
	data, _ := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	succeeded := response.StatusCode/100 == 2
	switch {
	case succeeded && json.Valid(data):
		return data, nil
	case succeeded && method != http.MethodGet: // an action needs no response body
		return json.RawMessage("null"), nil
	}
	var problem struct {
		Code, Title, Detail string
		Retryable           bool
	}
	err = json.Unmarshal(data, &problem)
	if err != nil || problem.Code == "" || problem.Retryable || response.StatusCode >= 500 {
		cause := fmt.Errorf("%s %s: %s %.300s", method, path, response.Status, data)
		return nil, unavailable.Because(cause)
	}
	detail := cmp.Or(problem.Detail, problem.Title)
	return nil, serve.Problem(response.StatusCode, problem.Code, "%s: %s", service, detail)
}

// problemStatus returns the HTTP status of a serve.Problem, and 0 for any other error.
func problemStatus(err error) int {
	if problem, ok := errors.AsType[*serve.Error](err); ok {
		return problem.Status()
	}
	return 0
}

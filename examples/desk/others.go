package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"dongne/internal/serve"
)

const answerBytesMax = 256 << 10 // of another service's response

// things are what can be reported, and where others have it: the first that does counts. A message is named ROOM/ID.
var things = map[string][]string{
	"listing": {"/market/listings/%s", "/search/documents/%s"},
	"message": {"/chat/rooms/%s"},
	"payment": {"/pay/transfers/%s"},
	"person":  {"/pay/users/%s", "/market/listings?seller=%s"},
}

// kept returns a thing as the caller sees it now.
func (d *desk) kept(r *http.Request, thing, id string) (json.RawMessage, error) {
	named := inURL(id)
	if room, message, _ := strings.Cut(id, "/"); thing == "message" {
		named = inURL(room) + "/messages/" + inURL(message)
	}
	for _, path := range things[thing] {
		data, err := d.ask(r, http.MethodGet, fmt.Sprintf(path, named), "")
		if statusOf(err) != http.StatusNotFound {
			return data, err
		}
	}
	return nil, invalid(thing, "there is no %s %q, or you do not see it", thing, id)
}

// ask makes a request to another service for the caller, with his token. An error of status 503 says nothing about whether it was done.
func (d *desk) ask(r *http.Request, method, path, body string, key ...string) (json.RawMessage, error) {
	q, err := http.NewRequestWithContext(r.Context(), method, d.gateway.String()+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	q.Header = http.Header{
		"Authorization":   r.Header["Authorization"],
		"X-User":          r.Header["X-User"],
		"Content-Type":    {"application/json"},
		"Idempotency-Key": key,
	}
	name, _, _ := strings.Cut(path[1:], "/")
	away := serve.Problem(http.StatusServiceUnavailable, "service-away", "%s does not answer now: try again", name)
	answer, err := d.client.Do(q)
	if err != nil {
		return nil, away.Because(err)
	}
	defer answer.Body.Close()
	data, _ := io.ReadAll(io.LimitReader(answer.Body, answerBytesMax))
	switch done := answer.StatusCode/100 == 2; {
	case done && json.Valid(data):
		return data, nil
	case done && method != http.MethodGet: // whatever it says
		return json.RawMessage("null"), nil
	}
	var problem map[string]any
	if json.Unmarshal(data, &problem) != nil || problem["code"] == nil || problem["retryable"] == true || answer.StatusCode >= 500 {
		return nil, away.Because(fmt.Errorf("%s %s: %s %.300s", method, path, answer.Status, data))
	}
	return nil, serve.Problem(answer.StatusCode, fmt.Sprint(problem["code"]), "%s: %v", name, cmp.Or(problem["detail"], problem["title"]))
}

// statusOf returns the HTTP status of a problem, and 0 for any other error.
func statusOf(err error) int {
	if p, ok := errors.AsType[*serve.Error](err); ok {
		return p.Status()
	}
	return 0
}

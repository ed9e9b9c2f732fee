package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// newHandler returns the service's handler, which increments the given counter for each upstream
// request.
func newHandler(t *testing.T, gatewayURL, authURL string, requests *atomic.Int64) http.Handler {
	t.Helper()
	settings := map[string]string{"GATEWAY_URL": gatewayURL, "AUTH_URL": authURL}
	getenv := servetest.Env(vars, func(name string) string { return settings[name] })
	a, err := open(getenv)
	if err != nil {
		t.Fatal(err)
	}
	a.client.Transport = countingTransport{a.client.Transport, requests}
	a.client.Timeout = 0 // the machine may be busy
	handler, err := serve.New(t.Context(), getenv, io.Discard, a.service())
	if err != nil {
		t.Fatal(err)
	}
	return handler
}

type countingTransport struct {
	next     http.RoundTripper
	requests *atomic.Int64
}

func (c countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Context().Err() == nil {
		c.requests.Add(1)
	}
	return c.next.RoundTrip(r)
}

// start starts the service with a fake gateway, and returns minji's client and the counter of
// upstream requests. system_test.go uses the real gateway.
func start(t *testing.T, gateway http.HandlerFunc) (servetest.Client, *atomic.Int64) {
	t.Helper()
	server := httptest.NewServer(gateway)
	t.Cleanup(server.Close)
	auth := servetest.NewAuth(t)
	requests := new(atomic.Int64)
	c := servetest.Serve(t, newHandler(t, server.URL, auth.URL, requests))
	c.AwaitReady()
	c.Post("/", `{"query":"{__typename}"}`).Want(401)
	return c.Bearer(auth.Token("minji")).With("Accept", graphqlMediaType), requests
}

// fullPagesGateway is a fake gateway that returns a full page for every list, and an item for every
// ID.
func fullPagesGateway(w http.ResponseWriter, r *http.Request) {
	var ids []string
	if r.FormValue("ids") != "" {
		ids = strings.Split(r.FormValue("ids"), ",")
	}
	var limit int
	fmt.Sscan(r.FormValue("limit"), &limit)
	for i := range limit {
		ids = append(ids, fmt.Sprint(i))
	}
	if len(ids) > maxBatchIDs {
		http.Error(w, "too many IDs", http.StatusBadRequest)
		return
	}
	var items []any
	for _, id := range ids {
		items = append(items, map[string]any{
			"id": id, "name": "name of " + id, "seller": "seller" + id, "item": map[string]any{"id": id},
			"members": []string{"minji", "a" + id, "b" + id, "c" + id, "d" + id}, "from": "a" + id,
		})
	}
	json.NewEncoder(w).Encode(map[string]any{"items": items})
}

func query(c servetest.Client, text string) *servetest.Reply {
	c.T.Helper()
	return c.Post("/", map[string]any{"query": text})
}

// aliases returns a selection that repeats the field n times, with the aliases a0, a1 and so on.
func aliases(n int, field string) (text string) {
	for i := range n {
		text += fmt.Sprintf("a%d: %s ", i, field)
	}
	return text
}

func TestUpstreamRequestsAreBatched(t *testing.T) {
	c, requests := start(t, fullPagesGateway)
	// Each query maps to the number of upstream requests that it needs.
	for text, want := range map[string]int64{
		`{me {rooms {items {others {id}}}}}`:                        1,
		`{me {rooms {items {others {name gone} listing {price}}}}}`: 3,
		`{me {rooms {items {listing {seller {name}}}}}}`:            3,
		`{me {rooms(first: 50) {items {others {name}}}}}`:           3, // 151 people need two batches
		`{listings(first: 50) {items {seller {name}}}}`:             2,
		`{a: person(id: "x") {name} b: person(id: "x") {gone}}`:     1,
		`{listing(id: "a,b") {id} person(id: "") {id}}`:             0,
	} {
		requests.Store(0)
		reply := query(c, text).Want(200)
		if got := requests.Load(); got != want || strings.Contains(reply.Body, "errors") {
			t.Errorf("%s sent %d requests, want %d and no errors: %.300s", text, got, want, reply.Body)
		}
	}
}

// TestFullPages checks that the limits allow every combination of two nested lists, each with a
// full page of items and all of their scalar fields.
func TestFullPages(t *testing.T) {
	c, _ := start(t, fullPagesGateway)
	// These are the selections for each type of list. Each %s is replaced by a nested list, or by
	// nothing.
	const (
		listings = "{next items {id title text price status region photos seller {name} %s}}"
		rooms    = "{next items {id name unread others {name} listing {title} %s}}"
		messages = "{next items {id text type at from {name} %s}}"
	)
	innerListings, innerRooms := fmt.Sprintf(listings, ""), fmt.Sprintf(rooms, "")
	listsOfListing := []string{"rooms " + innerRooms, "seller {listings " + innerListings + "}"}
	listsOfRoom := []string{
		"messages " + fmt.Sprintf(messages, ""),
		"others {listings " + innerListings + "}",
		"listing {rooms " + innerRooms + "}",
	}
	listsOfMessage := []string{"from {listings " + innerListings + "}"}
	// Each outer query maps to the lists that can be nested in its items.
	for outer, nested := range map[string][]string{
		"{listings " + listings + "}":                   listsOfListing,
		"{me {selling " + listings + "}}":               listsOfListing,
		"{me {bought " + listings + "}}":                listsOfListing,
		`{person(id: "x") {listings ` + listings + "}}": listsOfListing,
		"{me {rooms " + rooms + "}}":                    listsOfRoom,
		`{listing(id: "x") {rooms ` + rooms + "}}":      listsOfRoom,
		`{room(id: "x") {messages ` + messages + "}}":   listsOfMessage,
	} {
		for _, inner := range nested {
			text := fmt.Sprintf(outer, inner)
			reply := query(c, text)
			// The fake gateway numbers the items from 0, so each full page of 20 contains the ID 19
			// once.
			fullPages := strings.Count(reply.Body, `{"id":"19",`)
			if strings.Contains(reply.Body, `"errors"`) || fullPages <= defaultPageItems {
				t.Errorf("%s has %d full pages, want one for each item and no errors: %.200s",
					text, fullPages, reply.Body)
			}
		}
	}
	query(c, `{me {rooms(first: 50) {items {others {name listings {next}}}}}}`).Want(200)
}

func TestRejectedQueries(t *testing.T) {
	c, requests := start(t, fullPagesGateway)
	// Each fragment includes the next one twice, so the query expands to 2^30 fields.
	doubling := "{...F0} fragment F30 on Query {__typename}"
	for i := range 30 {
		doubling += fmt.Sprintf(" fragment F%d on Query {...F%d ...F%[2]d}", i, i+1)
	}
	deep := strings.Repeat("listings {items {seller {", 5) + "id" + strings.Repeat("}}}", 5)
	for _, test := range []struct{ name, query, want string }{
		{"syntax", `{me {`, "syntax error"},
		{"unknown field", `{me {money}}`, `Cannot query field \"money\"`},
		{"mutation", `mutation {buy}`, "mutation"},
		{"subscription", `subscription {me}`, "subscriptions are not supported"},
		{"two operations", `query A {__typename} query B {__typename}`, "no operation name"},
		{"missing variable", `query($id: ID!) {room(id: $id) {id}}`, `\"id\"`},
		{"depth", "{" + deep + "}", "exceeds max depth 15"},
		{"fragments", doubling, "limit"},
		{"selections", "{" + aliases(maxSelections+1, "__typename") + "}", "too many selections"},
		{"aliases in a list", "{listings(first: 50) {items {" + aliases(600, "id") + "}}}", "cost points"},
		{"long texts", "{listings(first: 50) {items {" + aliases(60, "text") + "}}}", "cost points"},
		{"introspection", "{__schema {types {" + aliases(250, "fields {type {kind}}") + "}}}", "cost points"},
		{"aliased requests", "{" + aliases(201, "listings {next}") + "}", "200 upstream requests"},
		{"three levels", `{listings {items {rooms {items {messages {next}}}}}}`, "200 upstream requests"},
	} {
		requests.Store(0)
		reply := query(c, test.query)
		hasData := strings.Contains(reply.Body, `"data"`)
		if reply.Status != 400 || !strings.Contains(reply.Body, test.want) || hasData {
			t.Errorf("%s: got %d %.300s, want 400, %q and no data",
				test.name, reply.Status, reply.Body, test.want)
		}
		if got := requests.Load(); got > maxUpstreamRequests {
			t.Errorf("%s: sent %d upstream requests, want at most maxUpstreamRequests", test.name, got)
		}
	}
	query(c, "{"+aliases(maxUpstreamRequests, "listings {next}")+"}").Want(200)
}

func TestInvalidArguments(t *testing.T) {
	c, _ := start(t, fullPagesGateway)
	for text, want := range map[string]string{
		`{listings(first: 51) {next}}`:            "the page size is 51, want 1 to 50",
		`{listings(first: 0) {next}}`:             "the page size is 0, want 1 to 50",
		`{room(id: "../blocks") {id}}`:            "is not a valid room ID",
		`{listing(id: "1") {photos(width: 100)}}`: "width is 100, want one of [160 320",
	} {
		query(c, text).Want(200).WantText(want, `"code":"argument-invalid"`)
	}
	// A long cursor must not be mistaken for a long name.
	query(c, `{listings(after: "`+strings.Repeat("a", 2*maxNameRunes)+`") {next}}`).Want(200)
	// An unset variable selects the default page size of 20.
	query(c, `query($n: Int) {listings(first: $n) {items {id}}}`).WantText(`{"id":"19"}]`)
}

func TestGraphQLOverHTTP(t *testing.T) {
	c, _ := start(t, fullPagesGateway)
	const text = `query A {me {unread}} query B($id: ID!) {person(id: $id) {name}}`
	const want = `{"data":{"person":{"name":"name of x"}}}`
	parameters := url.Values{"query": {text}, "operationName": {"B"}, "variables": {`{"id":"x"}`}}
	c.Get("/?"+parameters.Encode()).Want(200).WantText(want).WantHeader("Cache-Control", "no-store")
	body := map[string]any{
		"query": text, "operationName": "B", "variables": map[string]any{"id": "x"}, "future": 1,
	}
	c.Post("/", body).Want(200).WantText(want).WantHeader("Content-Type", graphqlMediaType+"; charset=utf-8")
	c.Post("/", `{"query":"{"}`, "Accept", "application/json").Want(200).WantText("syntax error").
		WantHeader("Content-Type", "application/json; charset=utf-8")

	c.Get("/").WantProblem(400, "query-invalid")
	c.Get("/?query={me}&variables=[1]").WantProblem(400, "query-invalid")
	c.Post("/", `{"query":7}`).WantProblem(400, "query-invalid").WantText("query: must be a string")
	c.Post("/", `{"query":`).WantProblem(400, "json-syntax")
	c.Post("/", `{me}`, "Content-Type", "text/plain").WantProblem(415, "content-type")
	query(c, strings.Repeat(" ", maxBodyBytes)).WantProblem(413, "body-too-large")
	for _, letter := range []string{"a", "가"} {
		alias := strings.Repeat(letter, maxNameRunes+1)
		query(c, "{"+alias+": __typename}").WantProblem(400, "query-invalid")
	}
}

// TestFailureWithoutProblem covers failures of a service that come without an error in the JSON
// format of serve.Problem. They must be reported as an outage of that service.
func TestFailureWithoutProblem(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"connection": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"status":     func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		"body":       func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "<html>") },
	} {
		t.Run(name, func(t *testing.T) {
			c, requests := start(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/auth/people" {
					fail(w, r)
				} else {
					fullPagesGateway(w, r)
				}
			})
			query(c, `{listings {items {seller {id name}}}}`).Want(200).
				WantText(`{"id":"seller19","name":null}`, `"code":"auth-away"`, `"retryable":true`)
			if got := requests.Load(); got != 2 {
				t.Errorf("sent %d requests, want 2", got)
			}
		})
	}
}

package main

import (
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
)

// start runs the service in memory on a data directory, and returns a client without a user. The
// service stops when the test ends, and the test fails if a response did not match openapi.yaml.
// Settings are pairs of a variable and its value.
func start(t *testing.T, dir string, settings ...string) servetest.Client {
	t.Helper()
	env := map[string]string{"DATA_DIR": dir}
	for pair := range slices.Chunk(settings, 2) {
		env[pair[0]] = pair[1]
	}
	getenv := servetest.Env(vars, func(variable string) string { return env[variable] })
	a, err := open(t.Context(), getenv, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.db.Close(); err != nil {
			t.Error(err)
		}
	})
	handler, err := serve.New(t.Context(), getenv, io.Discard, a.service())
	if err != nil {
		t.Fatal(err)
	}
	return servetest.Serve(t, servetest.Contract(t, name, openapi, handler))
}

// wantPage checks the IDs on a page of items, and returns the cursor of the next page.
func wantPage(t *testing.T, reply *servetest.Reply, want ...uint64) (next string) {
	t.Helper()
	page := servetest.Decode[struct {
		Items []item
		Next  string
	}](reply.Want(200))
	var got []uint64
	for _, i := range page.Items {
		got = append(got, i.ID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the page has the items %v, want %v", got, want)
	}
	return page.Next
}

func TestRoutes(t *testing.T) {
	servetest.Routes(t, openapi, new(api).service().Routes)
}

func TestPage(t *testing.T) {
	start(t, t.TempDir()).Get("/").Want(200).WantText("<title>" + name)
}

func TestCreateReadUpdateDelete(t *testing.T) {
	minji := start(t, t.TempDir()).As("minji")

	created := minji.Post("/items", `{"text":"안녕"}`).Want(201).WantHeader("Location", "items/1")
	minji.Get("/items/1").Want(200).WantBody(created.Body).WantText(`"id":"1"`, "minji", "안녕")

	updated := minji.Put("/items/1", `{"text":"hello"}`).Want(200)
	minji.Get("/items/1").Want(200).WantBody(updated.Body).WantText("hello")

	minji.Delete("/items/1").Want(204)
	minji.Get("/items/1").WantProblem(404, "item-unknown")
	minji.Put("/items/1", `{"text":"again"}`).WantProblem(404, "item-unknown")
	minji.Delete("/items/1").WantProblem(404, "item-unknown")
}

func TestOnlyTheOwnerCanWrite(t *testing.T) {
	anonymous := start(t, t.TempDir())
	created := anonymous.As("minji").Post("/items", `{"text":"mine"}`).Want(201)

	junho := anonymous.As("junho")
	junho.Put("/items/1", `{"text":"stolen"}`).WantProblem(403, "not-owner")
	junho.Delete("/items/1").WantProblem(403, "not-owner")
	anonymous.Post("/items", `{"text":"spam"}`).Want(401)
	anonymous.Put("/items/1", `{"text":"spam"}`).Want(401)
	anonymous.Delete("/items/1").Want(401)

	anonymous.Get("/items/1").Want(200).WantBody(created.Body)
}

func TestInvalidRequests(t *testing.T) {
	minji := start(t, t.TempDir()).As("minji")
	longest := strings.Repeat("가", maxTextChars)
	minji.Post("/items", input{Text: longest}).Want(201)

	minji.Post("/items", input{Text: longest + "a"}).WantProblem(400, "text-invalid")
	minji.Put("/items/1", `{"text":""}`).WantProblem(400, "text-invalid")
	minji.Post("/items", `{"text":"a","by":"junho"}`).WantProblem(400, "json-unknown-field")
	minji.Get("/items/first").WantProblem(404, "item-unknown")
	for _, query := range []string{"limit=0", "limit=101", "page=2"} {
		minji.Get("/items?"+query).WantProblem(400, "query-invalid")
	}
	minji.Get("/items?cursor=abc").WantProblem(400, "cursor-invalid")
}

func TestPaginationWhileItemsChange(t *testing.T) {
	minji := start(t, t.TempDir()).As("minji")
	wantPage(t, minji.Get("/items"))
	for range 7 {
		minji.Post("/items", `{"text":"old"}`).Want(201)
	}

	next := wantPage(t, minji.Get("/items?limit=2"), 7, 6)
	minji.Post("/items", `{"text":"new"}`).Want(201)
	minji.Delete("/items/6").Want(204) // the item that the cursor points to
	minji.Delete("/items/4").Want(204)
	next = wantPage(t, minji.Get("/items?limit=2&cursor="+next), 5, 3)
	next = wantPage(t, minji.Get("/items?limit=2&cursor="+next), 2, 1)
	if next != "" {
		t.Errorf("the last page has the cursor %q, want none", next)
	}
}

func TestIdempotencyKey(t *testing.T) {
	client := start(t, t.TempDir())
	minji := client.As("minji").With("Idempotency-Key", "k")
	junho := client.As("junho").With("Idempotency-Key", "k")

	first := minji.Post("/items", `{"text":"once"}`).Want(201)
	second := minji.Post("/items", `{"text":"once"}`).Want(201)
	second.WantBody(first.Body).WantHeader("Idempotency-Replayed", "true")
	minji.Post("/items", `{"text":"different"}`).WantProblem(422, "idempotency-key-reused")
	junho.Post("/items", `{"text":"once"}`).Want(201)
	wantPage(t, client.Get("/items"), 2, 1)

	minji.Delete("/items/1").Want(204)
	minji.Post("/items", `{"text":"once"}`).WantProblem(410, "item-deleted")
}

func TestRestart(t *testing.T) {
	dir := t.TempDir()
	t.Run("before", func(t *testing.T) {
		minji := start(t, dir).As("minji")
		minji.Post("/items", `{"text":"kept"}`, "Idempotency-Key", "k").Want(201)
		minji.Post("/items", `{"text":"deleted"}`).Want(201)
		minji.Delete("/items/2").Want(204)
	})

	minji := start(t, dir).As("minji")
	minji.Get("/items/1").Want(200).WantText("kept")
	minji.Post("/items", `{"text":"kept"}`, "Idempotency-Key", "k").Want(201)
	minji.Post("/items", `{"text":"new"}`).Want(201)
	wantPage(t, minji.Get("/items"), 3, 1)
}

// The remaining tests call apply directly, which needs neither HTTP nor a disk.

func newState() *state { return &state{Owned: map[string]int{}} }

func mustApply(t *testing.T, s *state, c change) result {
	t.Helper()
	r, err := s.apply(time.Time{}, c)
	if err != nil {
		t.Fatalf("apply(%+v): %v", c, err)
	}
	return r
}

func wantRejected(t *testing.T, s *state, c change, wantText string) {
	t.Helper()
	_, err := s.apply(time.Time{}, c)
	if err == nil || !strings.Contains(err.Error(), wantText) {
		t.Errorf("apply(%+v) = %v, want an error with %q", c, err, wantText)
	}
}

func createAs(user, key string) change {
	return change{Op: opCreate, Item: item{By: user}, Key: key}
}

func TestUpdateKeepsTheCreationTime(t *testing.T) {
	s := newState()
	first, second := time.Unix(1, 0), time.Unix(2, 0)
	created, _ := s.apply(first, createAs("minji", ""))
	updated, err := s.apply(second, change{Op: opUpdate, Item: item{ID: 1, By: "minji"}})
	if err != nil || !updated.item.CreatedAt.Equal(first) || !updated.item.UpdatedAt.Equal(second) {
		t.Errorf("updating %+v at %v returned %+v, %v; want only UpdatedAt to change",
			created.item, second, updated.item, err)
	}
}

func TestItemLimit(t *testing.T) {
	s := newState()
	s.Items = make([]item, maxItems-1)
	mustApply(t, s, createAs("minji", ""))
	wantRejected(t, s, createAs("junho", ""), "its limit")
}

func TestItemLimitPerUser(t *testing.T) {
	s := newState()
	first := mustApply(t, s, createAs("minji", "k"))
	for range maxItemsPerUser - 1 {
		mustApply(t, s, createAs("minji", ""))
	}
	wantRejected(t, s, createAs("minji", ""), "you already have")
	mustApply(t, s, createAs("minji", "k")) // a retry creates nothing
	mustApply(t, s, createAs("junho", ""))

	mustApply(t, s, change{Op: opDelete, Item: first.item})
	mustApply(t, s, createAs("minji", ""))
	wantRejected(t, s, createAs("minji", ""), "you already have")
}

func TestOldKeysAreForgotten(t *testing.T) {
	s := newState()
	mustApply(t, s, createAs("minji", "k"))
	mustApply(t, s, createAs("junho", "k"))
	s.Keys = append(s.Keys, make([]usedKey, maxKeys-2)...)
	mustApply(t, s, createAs("sora", "k"))
	if !mustApply(t, s, createAs("junho", "k")).replayed {
		t.Error("the oldest key within the limit was forgotten")
	}
	if mustApply(t, s, createAs("minji", "k")).replayed {
		t.Error("a key beyond the limit is still remembered")
	}
}

func TestKeyLimitPerUser(t *testing.T) {
	s := newState()
	mustApply(t, s, createAs("junho", "k"))
	for key := range maxKeysPerUser + 1 {
		created := mustApply(t, s, createAs("minji", strconv.Itoa(key)))
		mustApply(t, s, change{Op: opDelete, Item: created.item})
	}
	if !mustApply(t, s, createAs("junho", "k")).replayed {
		t.Error("another user's key was forgotten")
	}
	wantRejected(t, s, createAs("minji", "1"), "has since been deleted")
	mustApply(t, s, createAs("minji", "0")) // forgotten, so it creates an item again
}

func TestDeletedTextLeavesTheState(t *testing.T) {
	s := newState()
	secret := item{By: "minji", Text: "secret"}
	created := mustApply(t, s, change{Op: opCreate, Item: secret, Key: "k", Digest: "hash"})
	mustApply(t, s, change{Op: opDelete, Item: created.item})
	snapshot, err := json.Marshal(s)
	if err != nil || strings.Contains(string(snapshot), secret.Text) {
		t.Errorf("the state is %s (error: %v), want it without the text", snapshot, err)
	}
}

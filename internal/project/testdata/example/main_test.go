package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/sharedlog/journal"
)

// TestRoutes: openapi.yaml and the route table have the same routes.
func TestRoutes(t *testing.T) { servetest.Routes(t, openapi, service(nil, nil).Routes) }

// start runs the service on a folder. Each of its answers must be as openapi.yaml says.
func start(t *testing.T, dir string) (url string, stop func()) {
	getenv := serve.Env(vars, func(name string) string { return map[string]string{"DATA_DIR": dir}[name] })
	var b board
	log, err := journal.Open(t.Context(), getenv, "example", b.add)
	if err != nil {
		t.Fatal(err)
	}
	handler, err := serve.New(t.Context(), getenv, io.Discard, service(&b, log))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(servetest.Contract(t, "example", openapi, handler))
	return server.URL, func() { server.Close(); log.Close() }
}

// ask sends a request and returns the status and the body. The user is minji unless header, a list
// of names and values, sets another X-User.
func ask(t *testing.T, method, url, body string, header ...string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-User", "minji")
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

func TestItems(t *testing.T) {
	dir := t.TempDir()
	url, stop := start(t, dir)
	if status, body := ask(t, "POST", url+"/items", `{"text":"안녕"}`); status != http.StatusCreated {
		t.Errorf("an item: %d %s", status, body)
	}
	if status, body := ask(t, "POST", url+"/items", `{"text":""}`); status != http.StatusBadRequest {
		t.Errorf("an item without text: %d %s", status, body)
	}
	if status, body := ask(t, "GET", url+"/", ""); status != http.StatusOK {
		t.Errorf("the page: %d %s", status, body)
	}
	stop()
	url, stop = start(t, dir)
	defer stop()
	if status, body := ask(t, "GET", url+"/items", ""); status != http.StatusOK || !strings.Contains(body, `"by":"minji","text":"안녕"`) {
		t.Errorf("the items after a restart: %d %s", status, body)
	}
}

func TestIdempotencyKey(t *testing.T) {
	dir := t.TempDir()
	url, stop := start(t, dir)
	post := func(user, text string) (int, string) {
		return ask(t, "POST", url+"/items", `{"text":"`+text+`"}`, "X-User", user, "Idempotency-Key", "k")
	}
	_, first := post("minji", "once")
	stop()
	url, stop = start(t, dir)
	defer stop()
	if status, body := post("minji", "once"); status != http.StatusCreated || body != first {
		t.Errorf("a retry after a restart: %d %s, want 201 %s", status, body, first)
	}
	if status, body := post("minji", "different"); status != http.StatusUnprocessableEntity {
		t.Errorf("the same key with another text: %d %s, want 422", status, body)
	}
	if status, body := post("junho", "mine"); status != http.StatusCreated {
		t.Errorf("the same key from another user: %d %s, want 201", status, body)
	}
	if _, body := ask(t, "GET", url+"/items", ""); strings.Count(body, `"by"`) != 2 {
		t.Errorf("the items are %s, want one of each user", body)
	}
}

func TestOldKeysAreForgotten(t *testing.T) {
	var b board
	add := func(key int) result {
		return b.add(time.Time{}, change{By: "minji", Text: "hello", Key: strconv.Itoa(key)})
	}
	for key := range maxKeys + 1 {
		add(key)
	}
	if !add(1).replayed {
		t.Error("the oldest key within the limit was forgotten")
	}
	if add(0).replayed {
		t.Error("a key beyond the limit is still remembered")
	}
}

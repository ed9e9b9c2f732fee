package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestAPI sends its requests in order, so later ones see what earlier ones stored.
func TestAPI(t *testing.T) {
	mux := newMux(slog.New(slog.DiscardHandler), routes(&profileAPI{}))
	longName := strings.Repeat("a", maxNameBytes+1)
	tests := []struct {
		route, user, body string
		wantStatus        int
		wantText          string
	}{
		{"GET /health", "", "", 200, `"commit":`},
		{"GET /openapi.yaml", "", "", 200, "openapi: 3"},
		{"GET /profiles/minji", "", "", 404, "has no profile"},
		{"PUT /profile", "", `{"name":"Minji"}`, 401, "log in"},
		{"PUT /profile", "minji", `{"name":"Minji"}`, 200, `{"user":"minji","name":"Minji"}`},
		{"PUT /profile", "junho", `{"user":"minji","name":"Junho"}`, 200, `"user":"junho"`},
		{"PUT /profile", "minji", `{"name":""}`, 400, "name must be"},
		{"PUT /profile", "minji", `{"name":"` + longName + `"}`, 400, "name must be"},
		{"PUT /profile", "minji", `{"name":`, 400, "cannot read the body"},
		{"PUT /profile", "minji", strings.Repeat(" ", maxBodyBytes+1), 413, "the body exceeds"},
		{"GET /profiles/minji", "", "", 200, `{"user":"minji","name":"Minji"}`},
		{"GET /missing", "", "", 404, "no route matches"},
		{"DELETE /profile", "minji", "", 405, "no route matches"},
	}
	for _, test := range tests {
		method, path, _ := strings.Cut(test.route, " ")
		request := httptest.NewRequest(method, path, strings.NewReader(test.body))
		request.Header.Set("X-Auth-Request-User", test.user)
		response := httptest.NewRecorder()
		mux.ServeHTTP(response, request)

		status, text := response.Code, response.Body.String()
		if status != test.wantStatus || !strings.Contains(text, test.wantText) {
			t.Errorf("%s: got %d %s, want %d with %s",
				test.route, status, text, test.wantStatus, test.wantText)
		}
		contentType := response.Header().Get("Content-Type")
		if test.wantStatus >= 400 && contentType != "application/problem+json" {
			t.Errorf("%s: got Content-Type %q, want a problem", test.route, contentType)
		}
	}
}

func TestRoutesMatchSpec(t *testing.T) {
	methods := []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
	var documented []string
	path := ""
	// The standard library has no YAML parser, but paths and methods are easy to find by line.
	for line := range strings.Lines(string(openapi)) {
		key := strings.Trim(strings.TrimSpace(line), `:"'`)
		switch {
		case strings.HasPrefix(line, "components:"):
			path = ""
		case strings.HasPrefix(key, "/"):
			path = key
		case path != "" && slices.Contains(methods, strings.ToUpper(key)):
			documented = append(documented, strings.ToUpper(key)+" "+path)
		}
	}
	slices.Sort(documented)
	served := slices.Sorted(maps.Keys(routes(&profileAPI{})))
	if !slices.Equal(served, documented) {
		t.Errorf("the routes differ:\nmain.go:      %q\nopenapi.yaml: %q", served, documented)
	}
}

func TestAccessLog(t *testing.T) {
	for path, wantError := range map[string]bool{"/health": false, "/missing": true} {
		var logs strings.Builder
		mux := newMux(slog.New(slog.NewJSONHandler(&logs, nil)), routes(&profileAPI{}))
		request := httptest.NewRequest("GET", path, nil)
		response := httptest.NewRecorder()
		mux.ServeHTTP(response, request)

		var line map[string]any
		must(t, json.Unmarshal([]byte(logs.String()), &line))
		_, hasError := line["error"]
		size := float64(response.Body.Len())
		if line["client"] != request.RemoteAddr || line["bytes"] != size || hasError != wantError {
			t.Errorf("GET %s logged %v, want client %s, %v bytes, error: %t",
				path, line, request.RemoteAddr, size, wantError)
		}
	}
}

func TestPanicIsLoggedButNotShown(t *testing.T) {
	var logs strings.Builder
	mux := newMux(slog.New(slog.NewJSONHandler(&logs, nil)), map[string]handler{
		"GET /bug": func(http.ResponseWriter, *http.Request) error { panic("secret") },
	})
	response := httptest.NewRecorder()
	mux.ServeHTTP(response, httptest.NewRequest("GET", "/bug", nil))

	if response.Code != 500 || strings.Contains(response.Body.String(), "secret") {
		t.Errorf("got %d %s, want a 500 without details", response.Code, response.Body)
	}
	for _, want := range []string{`"level":"ERROR"`, `"status":500`, "secret", "main_test.go"} {
		if !strings.Contains(logs.String(), want) {
			t.Errorf("the log lacks %s: %s", want, &logs)
		}
	}
}

func TestLongRequestHasAShortLogLine(t *testing.T) {
	var logs strings.Builder
	mux := newMux(slog.New(slog.NewJSONHandler(&logs, nil)), routes(&profileAPI{}))
	long := strings.Repeat("A", 100_000)
	mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(long, "/"+long, nil))
	if logs.Len() > 2000 {
		t.Errorf("the log has %d bytes, want at most 2000", logs.Len())
	}
}

func TestLateErrorDisconnects(t *testing.T) {
	for name, start := range map[string]func(http.ResponseWriter){
		"status": func(w http.ResponseWriter) { w.WriteHeader(200) },
		"write":  func(w http.ResponseWriter) { fmt.Fprint(w, "first half") },
		"flush":  func(w http.ResponseWriter) { http.NewResponseController(w).Flush() },
	} {
		server := httptest.NewServer(newMux(slog.New(slog.DiscardHandler), map[string]handler{
			"GET /export": func(w http.ResponseWriter, _ *http.Request) error {
				start(w)
				return errors.New("no second half")
			},
		}))
		defer server.Close()
		response, err := server.Client().Get(server.URL + "/export")
		if err != nil {
			continue
		}
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err == nil {
			t.Errorf("an error after a %s gave the complete body %q, want an error", name, body)
		}
	}
}

func TestUploadIsRejectedBeforeItIsSent(t *testing.T) {
	server := httptest.NewServer(newMux(slog.New(slog.DiscardHandler), routes(&profileAPI{})))
	defer server.Close()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	must(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute)) // A server that waits for the body never responds.
	fmt.Fprint(conn, "PUT /profile HTTP/1.1\r\nHost: localhost\r\n",
		"Content-Length: 9\r\nExpect: 100-continue\r\n\r\n")
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	must(t, err)
	if response.StatusCode != 401 {
		t.Errorf("got %s, want 401", response.Status)
	}
}

func TestUploadLeavesNoTemporaryFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	server := httptest.NewServer(newMux(slog.New(slog.DiscardHandler), map[string]handler{
		"POST /photo": func(_ http.ResponseWriter, r *http.Request) error {
			return r.ParseMultipartForm(0)
		},
	}))
	const form = "--b\r\nContent-Disposition: form-data; name=a; filename=a\r\n\r\ndata\r\n--b--"
	const contentType = "multipart/form-data; boundary=b"
	response, err := http.Post(server.URL+"/photo", contentType, strings.NewReader(form))
	must(t, err)
	response.Body.Close()
	server.Close()
	files, err := os.ReadDir(dir)
	must(t, err)
	if response.StatusCode != 200 || len(files) > 0 {
		t.Errorf("got %s and the files %v, want 200 and none", response.Status, files)
	}
}

func TestRunRejectsInvalidPort(t *testing.T) {
	err := run(t.Context(), portEnv("70000"), io.Discard)
	if err == nil || !strings.Contains(err.Error(), `PORT="70000"`) {
		t.Errorf("got %v, want an error that names PORT", err)
	}
}

func TestRunFinishesOpenRequests(t *testing.T) {
	ctx, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	logReader, logWriter := io.Pipe()
	go func() { logWriter.CloseWithError(run(ctx, portEnv("0"), logWriter)) }()
	logs := json.NewDecoder(logReader)
	var entry struct{ Msg, Address string }
	must(t, logs.Decode(&entry)) // "listening"

	// The server responds with 100 Continue when the handler starts to read the body.
	conn, err := net.Dial("tcp", entry.Address)
	must(t, err)
	defer conn.Close()
	responses := bufio.NewReader(conn)
	body := `{"name":"Minji"}`
	fmt.Fprintf(conn, "PUT /profile HTTP/1.1\r\nHost: test\r\nX-Auth-Request-User: minji\r\n"+
		"Content-Length: %d\r\nExpect: 100-continue\r\n\r\n", len(body))
	_, err = http.ReadResponse(responses, nil)
	must(t, err)

	shutDown()
	must(t, logs.Decode(&entry)) // "shutting down"
	fmt.Fprint(conn, body)
	must(t, logs.Decode(&entry)) // "request"
	response, err := http.ReadResponse(responses, nil)
	must(t, err)
	if response.StatusCode != 200 {
		t.Errorf("got %s, want 200", response.Status)
	}
	if err := logs.Decode(&entry); err != io.EOF {
		t.Errorf("run returned %v, want nil", err)
	}
}

// portEnv returns an environment in which only PORT is set.
func portEnv(port string) func(string) string {
	return func(name string) string { return map[string]string{"PORT": port}[name] }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

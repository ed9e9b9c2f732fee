package main

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/webhook/webhooktest"
)

// TestRoutes: openapi.yaml and the route table have the same routes.
func TestRoutes(t *testing.T) { servetest.Routes(t, openapi, service(nil, purger{}).Routes) }

// start runs the service on a folder, with Go's own engine. Each of its answers must be as openapi.yaml says.
func start(t *testing.T, dir string, more ...string) (url string, stop func()) {
	env := map[string]string{"DATA_DIR": dir, "ENGINE": "go"}
	for _, line := range more {
		name, value, _ := strings.Cut(line, "=")
		env[name] = value
	}
	getenv := serve.Env(vars, func(name string) string { return env[name] })
	a, purge, err := open(t.Context(), getenv)
	if err != nil {
		t.Fatal(err)
	}
	handler, err := serve.New(t.Context(), getenv, io.Discard, service(a, purge))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(servetest.Contract(t, "photos", openapi, handler))
	return server.URL, func() { server.Close(); a.Close() }
}

// ask sends a request with headers as "Name: value" and returns the answer and its body.
func ask(t *testing.T, method, url, body string, header ...string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Set(name, value)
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
	return answer, string(text)
}

// photo returns a JPEG of one grey.
func photo(t *testing.T, width, height int, grey uint8) string {
	m := image.NewGray(image.Rect(0, 0, width, height))
	for i := range m.Pix {
		m.Pix[i] = grey
	}
	m.Set(0, 0, color.White)
	var b bytes.Buffer
	if err := jpeg.Encode(&b, m, nil); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

const minji, junho = "X-User: minji", "X-User: junho"

// send sends a photo that must be taken, and returns its URL.
func send(t *testing.T, url, photo, who string) string {
	t.Helper()
	answer, body := ask(t, "POST", url+"/photos", photo, who)
	_, id, _ := strings.Cut(body, `"id":"`)
	if answer.StatusCode != http.StatusCreated || len(id) < 32 {
		t.Fatalf("a photo: %d %s", answer.StatusCode, body)
	}
	return url + "/photos/" + id[:32]
}

func TestPhotos(t *testing.T) {
	dir := t.TempDir()
	url, stop := start(t, dir)
	defer func() { stop() }()
	want := func(status int, code, method, url, body string, header ...string) *http.Response {
		t.Helper()
		answer, text := ask(t, method, url, body, header...)
		if answer.StatusCode != status || !strings.Contains(text, code) {
			t.Errorf("%s %s %q: %d %.200q, want %d %s", method, url, header, answer.StatusCode, text, status, code)
		}
		return answer
	}
	want(200, "<h1>", "GET", url+"/", "")
	want(200, "export async function upload", "GET", url+"/photos.js", "")
	want(401, "unauthenticated", "POST", url+"/photos", photo(t, 10, 10, 0))
	want(415, "is no picture", "POST", url+"/photos", "", minji)
	want(415, "is no picture", "POST", url+"/photos", "I am called photo.jpg", minji)
	want(415, "damaged", "POST", url+"/photos", photo(t, 500, 500, 7)[:300], minji)
	want(413, "photo-too-large", "POST", url+"/photos", "\x89PNG\r\n\x1a\n\x00\x00\x00\x0dIHDR\x00\x01\x00\x00\x00\x01\x00\x00\x08\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00IDAT", minji)
	want(413, "body-too-large", "POST", url+"/photos", "\xff\xd8\xff"+strings.Repeat("x", photoBytesMax), minji)

	sent := photo(t, 3000, 2000, 90)
	at := send(t, url, sent, minji)
	if again := send(t, url, sent, minji); again != at {
		t.Errorf("the same photo is %s and %s", at, again)
	}
	answer, text := ask(t, "GET", at+"/320", "")
	tag := answer.Header.Get("ETag")
	made, err := jpeg.DecodeConfig(strings.NewReader(text))
	if err != nil || made.Width != 320 || made.Height != 213 || answer.Header.Get("Cache-Control") != lasting {
		t.Errorf("320: %d × %d, %v, %v", made.Width, made.Height, err, answer.Header)
	}
	if kept, err := jpeg.DecodeConfig(strings.NewReader(func() string { _, text := ask(t, "GET", at, ""); return text }())); err != nil || kept.Width != 2048 {
		t.Errorf("it is kept with a width of %d, %v", kept.Width, err)
	}
	want(304, "", "GET", at+"/320", "", "If-None-Match: "+tag)
	want(206, text[10:20], "GET", at+"/320", "", "Range: bytes=10-19")
	want(416, "", "GET", at+"/320", "", "Range: bytes=9999999-")
	want(404, "width-unknown", "GET", at+"/321", "")
	want(404, "photo-unknown", "GET", url+"/photos/"+strings.Repeat("0", 32), "")
	want(404, "photo-unknown", "GET", url+"/photos/..%2F..%2Fetc/320", "")
	want(404, "photo-unknown", "DELETE", url+"/photos/"+strings.Repeat("0", 32), "", minji)
	want(403, "not-the-sender", "DELETE", at, "", junho)
	want(401, "unauthenticated", "DELETE", at, "")

	send(t, url, sent, junho)
	want(204, "", "DELETE", at, "", minji)
	want(200, "", "GET", at+"/640", "") // junho sent it, too
	want(204, "", "DELETE", at, "", junho)
	other := send(t, url, photo(t, 20, 10, 50), minji)
	for range 2 {
		want(410, "photo-deleted", "GET", at+"/320", "")
		want(410, "photo-deleted", "POST", url+"/photos", sent, minji)
		want(200, "", "GET", other+"/160", "")
		stop()
		was := url
		url, stop = start(t, dir)
		at, other = strings.Replace(at, was, url, 1), strings.Replace(other, was, url, 1)
	}
}

// An operator deletes what others sent.
func TestOperator(t *testing.T) {
	auth := servetest.NewAuth(t)
	url, stop := start(t, t.TempDir(), "AUTH_URL="+auth.URL)
	defer stop()
	servetest.AwaitReady(t, url)
	bearer := func(user string, scopes ...string) string {
		return "Authorization: Bearer " + auth.Token(user, scopes...)
	}
	at := send(t, url, photo(t, 20, 10, 50), bearer("minji"))
	send(t, url, photo(t, 20, 10, 50), bearer("junho"))
	for _, c := range []struct {
		who    string
		status int
	}{
		{"Authorization: Bearer " + auth.LimitedKey("junho", "logs:read"), 403},
		{bearer("sora", "search:write"), 403}, {bearer("sora", operatorScope), 204}, {bearer("minji"), 403}, {bearer("admin", "admin"), 204},
		{"Authorization: Bearer " + auth.LimitedKey("sora", operatorScope), 204},
	} {
		if answer, body := ask(t, "DELETE", at, "", c.who); answer.StatusCode != c.status {
			t.Errorf("%d %s, want %d", answer.StatusCode, body, c.status)
		}
	}
	if answer, _ := ask(t, "GET", at, ""); answer.StatusCode != http.StatusGone {
		t.Errorf("then: %d", answer.StatusCode)
	}
}

// A CDN is told of what was deleted. While it cannot be, the deletion fails, and can be tried again.
func TestPurge(t *testing.T) {
	secret := "whsec_" + strings.Repeat("MfKQ", 8)
	status, told := http.StatusInternalServerError, ""
	cdn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := webhooktest.Verify(secret, r.Header, body); err != nil {
			t.Error(err)
		}
		told = string(body)
		w.WriteHeader(status)
	}))
	defer cdn.Close()
	url, stop := start(t, t.TempDir(), "PURGE_URL="+cdn.URL, "PURGE_SECRET="+secret, "WEBHOOKS_PRIVATE=true")
	defer stop()
	at := send(t, url, photo(t, 20, 10, 50), minji)
	if answer, body := ask(t, "DELETE", at, "", minji); answer.StatusCode != http.StatusBadGateway || !strings.Contains(body, "purge-failed") {
		t.Errorf("the CDN fails: %d %s", answer.StatusCode, body)
	}
	if answer, _ := ask(t, "GET", at, ""); answer.StatusCode != http.StatusGone {
		t.Errorf("the photo after that: %d", answer.StatusCode)
	}
	status, told = http.StatusNoContent, ""
	if answer, body := ask(t, "DELETE", at, "", minji); answer.StatusCode != http.StatusNoContent || !strings.Contains(told, at[len(url):]+`"`) {
		t.Errorf("again: %d %s; the CDN is told %s", answer.StatusCode, body, told)
	}
}

func TestSettings(t *testing.T) {
	for _, c := range []struct{ name, value string }{{"ENGINE", "magick"}, {"DECODE_MB", "1"}, {"CACHE_MB", "-1"}, {"STORAGE", "ftp://a"}, {"PURGE_URL", "https://cdn.example.com"}} {
		env := map[string]string{"DATA_DIR": t.TempDir(), c.name: c.value}
		if _, _, err := open(t.Context(), serve.Env(vars, func(name string) string { return env[name] })); err == nil || !strings.Contains(err.Error(), c.name) {
			t.Errorf("%s=%s: %v", c.name, c.value, err)
		}
	}
}

// Under the gateway, ENGINE may hold the URL of search's cluster.
func TestStartsWithEngineOfSearch(t *testing.T) {
	url, stop := start(t, t.TempDir(), "ENGINE=elasticsearch://user:secret@127.0.0.1:9200/listings")
	defer stop()
	if response, body := ask(t, "GET", url+"/", "", minji); response.StatusCode != http.StatusOK {
		t.Errorf("the page: %d %s", response.StatusCode, body)
	}
}

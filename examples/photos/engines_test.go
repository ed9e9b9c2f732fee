//go:build system

package main

import (
	"net/http"
	"testing"

	"dongne/internal/bucket/s3test"
)

// Photos that are kept in a bucket outlive the machine's own disk, but for the journal.
func TestBucket(t *testing.T) {
	server := s3test.Run(t, 1)
	url, stop := start(t, t.TempDir(), "ENGINE=auto", "STORAGE="+server.Spec(""), "AWS_ACCESS_KEY_ID="+server.Getenv("AWS_ACCESS_KEY_ID"),
		"AWS_SECRET_ACCESS_KEY="+server.Getenv("AWS_SECRET_ACCESS_KEY"))
	defer stop()
	at := send(t, url, photo(t, 3000, 2000, 90), minji)
	for _, c := range []struct {
		method, path string
		status       int
	}{{"GET", "/320", 200}, {"GET", "", 200}, {"DELETE", "", 204}, {"GET", "/320", 410}} {
		if answer, body := ask(t, c.method, at+c.path, "", minji); answer.StatusCode != c.status {
			t.Errorf("%s %s: %d %.200s, want %d", c.method, c.path, answer.StatusCode, body, c.status)
		}
	}
	if answer, _ := ask(t, "GET", at, ""); answer.StatusCode != http.StatusGone {
		t.Errorf("after it was deleted: %d", answer.StatusCode)
	}
}

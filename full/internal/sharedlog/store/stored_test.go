package store_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestStoredInFiles(t *testing.T) {
	stored := servetest.Stored(t, "testdata/69627d4.tar.gz")
	checkStored(t, "file", filepath.Join(stored, "file"))
}

// checkStored checks the data that version 0.2.0 wrote to a store. The data consists of a setting
// and a log. The log has the items a to d, and was trimmed up to its snapshot.
//
// For etcd and DynamoDB, the archive in testdata has the requests that this version sent, which the
// caller must replay first. Those requests also upload a shared snapshot.
func checkStored(t *testing.T, where, dir string) {
	t.Helper()
	if items, logged, err := reopen(t, where, dir); items != "abcd" || strings.Contains(logged, "damaged") {
		t.Errorf("items %q, log %q, %v; want abcd", items, logged, err)
	}
	if value, err := open(t, where, dir).Setting(t.Context(), "shards", "9"); value != "1" {
		t.Errorf("the setting is %q, %v; want 1", value, err)
	}
}

// replayRequests sends the requests in a file to a server.
func replayRequests(t *testing.T, url, file string) {
	t.Helper()
	client := servetest.NewClient(t, url)
	for line := range strings.Lines(string(readFile(t, file))) {
		var request struct {
			Path, Body string
			Headers    []string
		}
		must(t, json.Unmarshal([]byte(line), &request))
		client.Post(request.Path, request.Body, request.Headers...).Want(200)
	}
}

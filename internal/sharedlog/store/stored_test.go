package store_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/dynamodb/dynamodbtest"
	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
)

// TestStored opens what version 69627d4 wrote to each kind of store: a setting, and a log with
// the items a to d that was trimmed up to its snapshot. For etcd and DynamoDB, the archive has
// the requests that the version sent, and the snapshot is a shared one.
func TestStored(t *testing.T) {
	stored := servetest.Stored(t, "testdata/69627d4.tar.gz")
	check := func(t *testing.T, where, dir string) {
		if items, logged, err := reopen(t, where, dir); items != "abcd" || strings.Contains(logged, "damaged") {
			t.Errorf("items %q, log %q, %v; want abcd", items, logged, err)
		}
		if value, err := open(t, where, dir).Setting(t.Context(), "shards", "9"); value != "1" {
			t.Errorf("the setting is %q, %v; want 1", value, err)
		}
	}
	replay := func(t *testing.T, url, file string) {
		client := servetest.NewClient(t, url)
		for line := range strings.Lines(string(read(t, filepath.Join(stored, file)))) {
			var request struct {
				Path, Body string
				Headers    []string
			}
			must(t, json.Unmarshal([]byte(line), &request))
			client.Post(request.Path, request.Body, request.Headers...).Want(200)
		}
	}
	t.Run("file", func(t *testing.T) { check(t, "file", filepath.Join(stored, "file")) })
	t.Run("etcd", func(t *testing.T) {
		endpoint := etcdtest.Start(t, 1).Endpoints()[0]
		replay(t, "http://"+endpoint, "etcd.jsonl")
		check(t, "etcd://"+endpoint, t.TempDir())
		check(t, "etcd://"+endpoint, filepath.Join(stored, "etcd"))
	})
	t.Run("dynamodb", func(t *testing.T) {
		endpoint := dynamodbtest.Start(t)
		replay(t, endpoint, "dynamodb.jsonl")
		check(t, inTable(endpoint, ""), t.TempDir())
	})
}

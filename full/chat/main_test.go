package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"dongne/full/chat/service"
	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

func TestContract(t *testing.T) {
	servetest.Routes(t, openapi, new(service.Chat).Describe(openapi).Routes)
}

// If a setting is invalid, the error names its variable, and no files are created.
func TestInvalidSettings(t *testing.T) {
	for _, test := range []struct{ name, value string }{
		{"PEERS", "n2=http://127.0.0.1:9082"}, // without PEER_SECRET
		{"PEERS", "n2"},
		{"SENDS_PER_SECOND", "0"},
		{"STORE", "etcd://nowhere"},
		{"STORE", "files"},
		{"SHARDS", "17"},
		{"NODE_ID", "a,b"},
		{"HOST", "0.0.0.0"},
		{"PORT", "x"},
		{"MESSAGE_RETENTION", "x"},
		{"NOTIFY_AFTER", "x"},
		{"PUSH_CONTACT", "x"},
		{"WEBHOOKS_PRIVATE", "x"},
	} {
		dir := t.TempDir()
		values := map[string]string{test.name: test.value, "DATA_DIR": dir}
		getenv := servetest.Env(service.Vars, func(name string) string { return values[name] })
		err := run(t.Context(), getenv, io.Discard)
		files, _ := os.ReadDir(dir)
		if err == nil || !strings.Contains(err.Error(), test.name) || len(files) > 0 {
			t.Errorf("run with %s=%q: error %v, files %v; want an error that names the variable, and no files",
				test.name, test.value, err, files)
		}
	}
}

package main

import (
	"io"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/search/node"
	"dongne/full/search/service"
)

func TestContract(t *testing.T) {
	servetest.Routes(t, openapi, service.Describe(openapi, &node.Node{}, nil, "").Routes)
}

// TestInvalidSettingsStopTheStart checks that run fails for each invalid setting, with an error
// that names the variable.
func TestInvalidSettingsStopTheStart(t *testing.T) {
	for name, value := range map[string]string{
		"SHARDS": "0", "REPLICAS": "many", "PEERS": "n2", "STORE": "tape",
		"ENGINE": "http://host/index", "GEO_URL": "geo:8083",
	} {
		getenv := servetest.Env(service.Vars, func(n string) string {
			return map[string]string{"DATA_DIR": t.TempDir(), name: value}[n]
		})
		if err := run(t.Context(), getenv, io.Discard); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("run with %s=%s = %v, want an error that names the variable", name, value, err)
		}
	}
	peersWithoutStore := map[string]string{
		"DATA_DIR": t.TempDir(), "PEERS": "n2=http://127.0.0.1:1", "PEER_SECRET": "0123456789abcdef",
	}
	getenv := servetest.Env(service.Vars, func(n string) string { return peersWithoutStore[n] })
	err := run(t.Context(), getenv, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "multiple nodes require a shared store") {
		t.Errorf("run with PEERS but no shared store = %v, want an error that says so", err)
	}
}

package main

import (
	"io"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/logs/service"
	"dongne/full/logs/ship"
)

func TestContract(t *testing.T) {
	servetest.Routes(t, openapi, service.Describe(openapi, nil, nil, nil, ship.Keys{}).Routes)
}

// An invalid setting must prevent startup, with an error that names the setting.
func TestInvalidSettingsAreNamed(t *testing.T) {
	for name, value := range map[string]string{
		"STORAGE":          "ftp://here",
		"DATA_DIR":         "main.go",
		"PUBLISH_AFTER":    "5",
		"RETENTION":        "-1h",
		"RETENTION_BYTES":  "much",
		"INGEST_KEYS":      "short",
		"SYSLOG_ADDR":      "5514",
		"WEBHOOKS_PRIVATE": "x",
	} {
		getenv := servetest.Env(service.Vars, func(n string) string {
			return map[string]string{"DATA_DIR": t.TempDir(), name: value}[n]
		})
		if err := run(t.Context(), getenv, io.Discard); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("run() with %s=%s = %v, want an error that names the setting", name, value, err)
		}
	}
}

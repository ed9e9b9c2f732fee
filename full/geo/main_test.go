package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/geo/service"
	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

func TestContract(t *testing.T) {
	servetest.Routes(t, openapi, service.Describe(openapi, nil).Routes)
}

// All settings are validated before the data directory is created.
func TestInvalidSettings(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	settings := map[string]string{
		"DATA_DIR": dir, "DEMO": "yes", "SCHEDULE": "daily@04:00", "REPAIR_MAX": "101",
	}
	getenv := servetest.Env(service.Vars, func(name string) string { return settings[name] })
	err := run(t.Context(), getenv, io.Discard)
	for _, name := range []string{"DEMO", "SOURCE", "REPAIR_MAX"} {
		if _, statErr := os.Stat(dir); statErr == nil || !strings.Contains(fmt.Sprint(err), name) {
			t.Errorf("run = %v, Stat(DATA_DIR) = %v; want an error about %s and no directory",
				err, statErr, name)
		}
	}
}

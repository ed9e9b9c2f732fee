package main

import (
	"io"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/pay/api"
	"dongne/full/pay/node"
	"dongne/full/pay/service"
)

func TestContract(t *testing.T) {
	servetest.Routes(t, openapi, service.Describe(openapi, nil, api.Options{}).Routes)
}

func TestInvalidSettingsAreRejected(t *testing.T) {
	for _, test := range []struct{ name, value, want string }{
		{"SHARDS", "0", "SHARDS"},
		{"SHARDS", "65", "SHARDS"},
		{"STORE", "oracle", "STORE"},
		{"WEBHOOKS_PRIVATE", "perhaps", "WEBHOOKS_PRIVATE"},
		{"HOST", "0.0.0.0", "HOST"},
		{"PORT", "x", "PORT"},
	} {
		env := map[string]string{test.name: test.value, "DATA_DIR": t.TempDir()}
		err := run(t.Context(), environment(env), io.Discard)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s=%q: error %v, want one that names %s", test.name, test.value, err, test.want)
		}
	}

	env := map[string]string{"SHARDS": "2", "DATA_DIR": t.TempDir()}
	config, err := service.ReadConfig(serve.NewSettings(environment(env)), io.Discard)
	testcheck.NoError(t, err)
	n, err := node.Open(t.Context(), config)
	testcheck.NoError(t, err)
	testcheck.NoError(t, n.Close())
	env["SHARDS"] = "3"
	err = run(t.Context(), environment(env), io.Discard)
	if err == nil || !strings.Contains(err.Error(), "SHARDS") {
		t.Errorf("run with a different number of shards = %v, want an error that names SHARDS", err)
	}
}

func environment(values map[string]string) func(string) string {
	return servetest.Env(service.Vars, func(name string) string { return values[name] })
}

package service

import (
	"io"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

func TestGossipRejectsItselfAsAPeer(t *testing.T) {
	values := map[string]string{"PEERS": "n1=http://a,n2=http://b", "PEER_SECRET": secret}
	_, err := ReadConfig(environment(values), io.Discard)
	if err == nil || !strings.Contains(err.Error(), "own NODE_ID") {
		t.Errorf("ReadConfig = %v, want an error about the node's own NODE_ID", err)
	}
}

func environment(values map[string]string) func(string) string {
	return servetest.Env(Vars, func(name string) string { return values[name] })
}

// tryOpen opens and closes a node with the given settings, and returns the first error.
func tryOpen(t *testing.T, getenv func(string) string) error {
	config, err := ReadConfig(getenv, io.Discard)
	if err != nil {
		return err
	}
	c, err := Open(t.Context(), config)
	if err != nil {
		return err
	}
	return c.Close()
}

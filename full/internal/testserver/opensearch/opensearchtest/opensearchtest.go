// Package opensearchtest starts an OpenSearch node that stops when the test ends. Tests that use it
// need the build tag system.
package opensearchtest

import (
	"context"
	"os"
	"testing"

	"dongne/full/internal/testserver/opensearch"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// startTimeout is longer than testwait.Timeout, because a JVM that shares the CPUs with many other
// tests can take minutes to start.
const startTimeout = 3 * testwait.Timeout

// Start starts a node from the installation in DONGNE_OPENSEARCH. It skips the test if that variable
// is unset.
func Start(t testing.TB) *opensearch.Server {
	t.Helper()
	prefix := os.Getenv("DONGNE_OPENSEARCH")
	if prefix == "" {
		t.Skip("run micromamba create -p DIR -c conda-forge opensearch, and set DONGNE_OPENSEARCH=DIR")
	}
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	server, err := opensearch.Start(ctx, prefix)
	testcheck.NoError(t, err)
	t.Cleanup(func() { testcheck.NoError(t, server.Close()) })
	return server
}
